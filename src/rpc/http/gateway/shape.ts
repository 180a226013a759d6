/**
 * The fields of the API's messages and their types, which the generated classes do not list. They are read from
 * descriptor.json, which the build makes from proto/.
 */

import { readFileSync } from 'node:fs';
import { type Bytes, present } from '../../../base/index.ts';
import * as gen from '../../../gen/etcd.js';
import { DESCRIPTOR } from '../../method-table.ts';

export interface Field {
  readonly name: string;
  readonly number: number;
  readonly isRepeated: boolean;
  readonly type: 'bytes' | 'string' | 'bool' | IntegerType | EnumType | Shape;
  /** The `oneof` of the field. A message has at most one of its fields. */
  readonly choice: string | undefined;
}

export interface IntegerType {
  readonly kind: 'integer';
  readonly min: bigint;
  readonly max: bigint;
}

export interface EnumType {
  readonly kind: 'enum';
  readonly numbers: ReadonlyMap<string, number>;
  readonly names: ReadonlyMap<number, string>;
}

/** The part of a generated class that is used here. */
interface GeneratedClass {
  decode(bytes: Bytes): unknown;
  toObject(message: unknown, options: object): Readonly<Record<string, unknown>>;
  fromObject(fields: object): unknown;
  encode(message: unknown): { finish(): Bytes };
}

export interface Shape {
  readonly kind: 'message';
  readonly messageClass: GeneratedClass;
  /** In the order of the proto file. */
  readonly fields: readonly Field[];
  /** By the name in the proto file, and by that name in lowerCamelCase. Protobuf's JSON takes both. */
  readonly byName: ReadonlyMap<string, Field>;
}

export interface MethodShape {
  readonly request: Shape;
  readonly response: Shape;
}

interface DescriptorNode {
  readonly nested?: Readonly<Record<string, DescriptorNode>>;
  readonly fields?: Readonly<Record<string, { readonly type: string; readonly id: number; readonly rule?: string }>>;
  readonly oneofs?: Readonly<Record<string, { readonly oneof: readonly string[] }>>;
  readonly values?: Readonly<Record<string, number>>;
  readonly methods?: Readonly<Record<string, { readonly requestType: string; readonly responseType: string }>>;
}

const signed = (bits: bigint): IntegerType => ({
  kind: 'integer',
  min: -(2n ** (bits - 1n)),
  max: 2n ** (bits - 1n) - 1n,
});
const unsigned = (bits: bigint): IntegerType => ({ kind: 'integer', min: 0n, max: 2n ** bits - 1n });
const INTEGERS: ReadonlyMap<string, IntegerType> = new Map([
  ['int32', signed(32n)],
  ['int64', signed(64n)],
  ['uint32', unsigned(32n)],
  ['uint64', unsigned(64n)],
]);

export class Shapes {
  readonly #root: DescriptorNode;
  readonly #shapes = new Map<string, Shape>();

  constructor() {
    this.#root = JSON.parse(readFileSync(DESCRIPTOR, 'utf8')) as DescriptorNode;
  }

  /** `name` is '/package.Service/Method'. */
  method(name: string): MethodShape {
    const [service = '', method = ''] = name.slice(1).split('/');
    const scope = service.split('.');
    const { requestType, responseType } = present(this.#node(scope)?.methods?.[method], `the method ${name}`);
    return { request: this.#shape(requestType, scope), response: this.#shape(responseType, scope) };
  }

  #shape(type: string, scope: readonly string[]): Shape {
    const found = this.#find(type, scope);
    if (!('fields' in found)) throw new Error(`${type} is no message`);
    return found;
  }

  /** Looks for the name in the innermost scope first, then outwards, as protobuf does. */
  #find(type: string, scope: readonly string[]): Shape | EnumType {
    for (let depth = scope.length; depth >= 0; depth--) {
      const path = [...scope.slice(0, depth), ...type.split('.')];
      const node = this.#node(path);
      if (node?.values !== undefined) return enumOf(node.values);
      if (node?.fields !== undefined) return this.#message(path, node.fields, node.oneofs);
    }
    throw new Error(`there is no type ${type} in ${scope.join('.')}`);
  }

  #message(
    path: readonly string[],
    described: NonNullable<DescriptorNode['fields']>,
    choices: DescriptorNode['oneofs'] = {},
  ): Shape {
    const name = path.join('.');
    const known = this.#shapes.get(name);
    if (known !== undefined) return known;
    const fields: Field[] = [];
    const byName = new Map<string, Field>();
    const shape: Shape = { kind: 'message', messageClass: classAt(path), fields, byName };
    // It is stored before its fields are resolved, because a transaction can contain a transaction.
    this.#shapes.set(name, shape);
    for (const [fieldName, { type, id, rule }] of Object.entries(described)) {
      const choice = Object.keys(choices).find((one) => choices[one]?.oneof.includes(fieldName));
      const field = {
        name: fieldName,
        number: id,
        isRepeated: rule === 'repeated',
        type: this.#type(type, path),
        choice,
      };
      fields.push(field);
      byName.set(fieldName, field);
      byName.set(
        fieldName.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()),
        field,
      );
    }
    return shape;
  }

  #type(type: string, scope: readonly string[]): Field['type'] {
    if (type === 'bytes' || type === 'string' || type === 'bool') return type;
    return INTEGERS.get(type) ?? this.#find(type, scope);
  }

  #node(path: readonly string[]): DescriptorNode | undefined {
    let node: DescriptorNode | undefined = this.#root;
    for (const name of path) node = node?.nested?.[name];
    return node;
  }
}

function enumOf(values: Readonly<Record<string, number>>): EnumType {
  const entries = Object.entries(values);
  return { kind: 'enum', numbers: new Map(entries), names: new Map(entries.map(([text, number]) => [number, text])) };
}

function classAt(path: readonly string[]): GeneratedClass {
  let found: unknown = gen;
  for (const name of path) found = (found as Readonly<Record<string, unknown>>)[name];
  return found as GeneratedClass;
}
