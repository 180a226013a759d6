/** Fits the bundled member to cli/script.ts, which runs it. Every line keeps its number. */

import { parseSync, Visitor } from 'vite';

/** Code that comes from bytecode cannot use import(), so it gets a function for that. */
export function withImportFunction(fileName: string, code: string): string {
  const characters = code.split('');
  new Visitor({
    ImportExpression({ start }) {
      characters[start + 'import'.length - 1] += 'Module';
    },
  }).visit(parseSync(fileName, code, { lang: 'js' }).program);
  return characters.join('');
}

/** V8 keeps the source in memory, with two bytes for each character if a single one needs them. */
export function inAscii(code: string): string {
  return code.replaceAll(/[\u0080-\uffff]/g, (wide) => `\\u${wide.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
