/**
 * Turns the private members of classes into plain ones, for the built server.
 *
 *     class Lane {                              class Lane {
 *       #limits;
 *       #cost = 0;                                $cost = 0;
 *       constructor(limits) {                     constructor(limits) {
 *         this.#limits = limits;                    this.$limits = limits;
 *
 * V8 looks a private name up like a computed key, and checks the object's class before each call of a private method.
 * Only its last compiler removes that work, and most of a member's code gets there late or never. The type checker has
 * already made sure that no code uses a private member from outside.
 *
 * A field that the constructor sets loses its declaration. Otherwise it would be undefined first, and V8 would take it
 * for a variable of any type.
 *
 * Every character keeps its place, so source maps stay right.
 */

import { type ESTree, parseSync, Visitor } from 'vite';

/** `code` is a module in JavaScript. Throws if one of its own names begins like the new ones. */
export function withPlainMembers(fileName: string, code: string): string {
  const characters = code.split('');
  /** The classes around the current node, the innermost last. */
  const classes: ESTree.Class[] = [];
  const enter = (node: ESTree.Class): void => void classes.push(node);
  const leave = (node: ESTree.Class): void => {
    classes.pop();
    if (!isChanged(node)) return;
    for (const { start, end } of setByConstructor(node)) characters.fill(' ', start, end);
  };
  new Visitor({
    ClassDeclaration: enter,
    ClassExpression: enter,
    'ClassDeclaration:exit': leave,
    'ClassExpression:exit': leave,
    PrivateIdentifier({ name, start }) {
      const owner = classes.findLast((node) => declares(node, name));
      if (owner !== undefined && isChanged(owner)) characters[start] = '$';
    },
    BinaryExpression({ left }: ESTree.BinaryExpression | ESTree.PrivateInExpression) {
      if (left.type === 'PrivateIdentifier') throw new Error(`${fileName}: use instanceof, not "#${left.name} in"`);
    },
    Identifier({ name }) {
      if (name.startsWith('$'))
        throw new Error(`${fileName}: ${name} begins with $, like private members in the build`);
    },
  }).visit(parseSync(fileName, code, { lang: 'js' }).program);
  return characters.join('');
}

/** A subclass stays as it is: its private names may be those of its base class, too. */
function isChanged(node: ESTree.Class): boolean {
  return node.superClass === null;
}

function declares({ body }: ESTree.Class, privateName: string): boolean {
  return body.body.some((member) => 'key' in member && nameOf(member.key) === `#${privateName}`);
}

/** The declarations without a value whose fields get one in a statement of the constructor itself. */
function setByConstructor({ body }: ESTree.Class): readonly ESTree.ClassElement[] {
  const statements = body.body.flatMap((member) =>
    member.type === 'MethodDefinition' && member.kind === 'constructor' ? (member.value.body?.body ?? []) : [],
  );
  const names = new Set(statements.map(fieldSetBy));
  names.delete(undefined);
  return body.body.filter(
    (member) =>
      member.type === 'PropertyDefinition' &&
      member.value === null &&
      !member.static &&
      !member.computed &&
      names.has(nameOf(member.key)),
  );
}

/** The name in `this.name = value`. */
function fieldSetBy(statement: ESTree.Statement | ESTree.Directive): string | undefined {
  if (statement.type !== 'ExpressionStatement' || statement.expression.type !== 'AssignmentExpression')
    return undefined;
  const { operator, left } = statement.expression;
  if (operator !== '=' || left.type !== 'MemberExpression' || left.computed) return undefined;
  return left.object.type === 'ThisExpression' ? nameOf(left.property) : undefined;
}

function nameOf(key: ESTree.PropertyKey): string | undefined {
  if (key.type === 'PrivateIdentifier') return `#${key.name}`;
  return key.type === 'Identifier' ? key.name : undefined;
}
