/** The changed code does what the original does. */

import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { assert } from '../../src/base/index.ts';
import { inAscii, withImportFunction, withLazyAssertions, withPlainMembers } from '../../src/build/index.ts';

const resultOf = (code: string): unknown => runInNewContext(code, { assert });

test.each([
  [
    'a public member of the same name',
    'class A { #n = 1; n = 2; #m() { return this.#n; } m() { return this.#m() + this.n; } } new A().m();',
  ],
  [
    'a subclass with the same names',
    'class A { #n = 1; a() { return this.#n; } } class B extends A { #n = 2; b() { return this.#n + this.a(); } } new B().b();',
  ],
  [
    'a class within a class',
    'class A { #n = 1; a() { const a = this; return new (class extends Object { #m = 2; b() { return a.#n + this.#m; } })().b(); } } new A().a();',
  ],
  [
    'texts that look like members',
    'class A { /* ü 😀 */ #n = "😀#n"; a() { return this.#n.indexOf("#") + 1; } } new A().a();',
  ],
  [
    'static members and accessors',
    'class A { static #n = 3; get #m() { return A.#n; } a() { return this?.#m; } } new A().a();',
  ],
])('private members become plain beside %s', (_, code) => {
  const changed = withPlainMembers('a.js', code);
  expect(changed).toContain('.$n');
  expect(changed).toHaveLength(code.length);
  expect([resultOf(code), resultOf(changed)]).toEqual([3, 3]);
});

test('only a field that the constructor always sets loses its declaration', () => {
  const code = 'class A { #a; #b; #c = 1; constructor(x) { this.#a = 1; if (x) this.#b = 1; this.#c = 2; } }';
  expect(resultOf(`${withPlainMembers('a.js', code)} Object.keys(new A()).join();`)).toBe('$b,$c,$a');
});

test('code whose meaning would change is rejected', () => {
  expect(() => withPlainMembers('a.js', 'class A { #n; $n; }')).toThrow('a.js: $n begins with $');
  expect(() => withPlainMembers('a.js', 'class A { #n; a(b) { return #n in b; } }')).toThrow('use instanceof');
});

test('an assertion checks its condition once, and makes its message only if it fails', () => {
  const code = (holds: boolean): string =>
    withLazyAssertions(
      'a.js',
      `let n = 0; if (n === 0) assert(\n++n > 0 ? ${holds} : 0,\n"n is " + n++); else n = 9; n;`,
    );
  expect(resultOf(code(true))).toBe(1);
  expect(() => resultOf(code(false))).toThrow('n is 1');
  expect(code(true).split('\n')).toHaveLength(3);
});

test('import() becomes a call of importModule, but not in a text', () => {
  const code = withImportFunction('a.js', 'const a = "😀 import(1)"; import(a) + import ("b");');
  expect(runInNewContext(code, { importModule: (name: string) => `<${name}>` })).toBe('<😀 import(1)><b>');
});

test('code in ASCII has the same texts, names and patterns', () => {
  const code = 'const µs = "Ā😀"; [µs, `é`, /^[“”]$/.test("”"), /^😀$/u.test("😀")].join();';
  expect(inAscii(code)).toMatch(/^[ -~]+$/);
  expect(resultOf(inAscii(code))).toBe(resultOf(code));
});
