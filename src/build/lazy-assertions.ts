/**
 * Lets the built server make the message of an assertion only if it fails.
 *
 *     assert(index <= last, `${index} is beyond ${last}`)      (index <= last) || assert(false, `${index} is …`)
 *
 * A write passes dozens of assertions, and turning their numbers into text costs far more than checking them. Every
 * condition is still checked, and every line keeps its number.
 */

import { parseSync, Visitor } from 'vite';

/** `code` is a module in JavaScript whose statements end with semicolons. */
export function withLazyAssertions(fileName: string, code: string): string {
  if (!code.includes('assert(')) return code;
  const characters = code.split('');
  new Visitor({
    ExpressionStatement({ expression }) {
      if (expression.type !== 'CallExpression') return;
      const { callee } = expression;
      const [condition] = expression.arguments;
      if (callee.type !== 'Identifier' || callee.name !== 'assert' || condition === undefined) return;
      characters.fill('', callee.start, callee.end);
      characters[condition.end - 1] += ') || assert(false';
    },
  }).visit(parseSync(fileName, code, { lang: 'js' }).program);
  return characters.join('');
}
