/**
 * Runs a CommonJS file of the build from its bytecode, if that was saved for this version of Node.
 *
 *     member.cjs                   the source; the build has turned its import() into importModule()
 *     member.cjs.v24.16.0-x64      CRC-32 of source and bytecode, then the bytecode of all functions
 *
 * Node's own compile cache has only a file's top level, so each function would still be compiled at its first call.
 * V8 rejects bytecode that was made with other flags, but notices neither damage nor a changed source of the same
 * length. The CRC does. In all these cases the source is compiled as usual.
 */

// An import of these modules would also load the parts that they load on demand.
const { existsSync, readFileSync, writeFileSync } = process.getBuiltinModule('node:fs');
const { createRequire, Module } = process.getBuiltinModule('node:module');
const paths = process.getBuiltinModule('node:path');
const { setFlagsFromString } = process.getBuiltinModule('node:v8');
const { Script } = process.getBuiltinModule('node:vm');
const { crc32 } = process.getBuiltinModule('node:zlib');

/** member-command.ts with all that it imports (vite.config.ts). */
export const MEMBER_SCRIPT: string = paths.join(import.meta.dirname, '../bundle/member.cjs');

const CRC_BYTES = 4;

export interface LoadedScript {
  readonly exports: unknown;
  readonly hadBytecode: boolean;
}

/** Undefined if there is no such file. */
export function loadScript(path: string): LoadedScript | undefined {
  if (!existsSync(path)) return undefined;
  const source = readFileSync(path);
  const script = new Script(asFunction(source), { filename: path, cachedData: savedBytecode(path, source) });
  const require = createRequire(path);
  const module = new Module(path);
  // The files that it loads on demand require it in turn.
  require.cache[path] = module;
  const run = script.runInThisContext() as (...surroundings: unknown[]) => void;
  run(module.exports, require, path, paths.dirname(path), (name: string) => import(name));
  module.loaded = true;
  return { exports: module.exports, hadBytecode: script.cachedDataRejected === false };
}

export function saveBytecode(path: string): void {
  const source = readFileSync(path);
  setFlagsFromString('--no-lazy');
  const script = new Script(asFunction(source), { filename: path });
  // Before the bytecode is taken, because it records the flags.
  setFlagsFromString('--lazy');
  const bytecode = script.createCachedData();
  const head = Buffer.alloc(CRC_BYTES);
  head.writeUInt32LE(crcOf(source, bytecode));
  writeFileSync(bytecodePath(path), Buffer.concat([head, bytecode]));
}

function savedBytecode(path: string, source: Buffer): Buffer | undefined {
  try {
    const file = readFileSync(bytecodePath(path));
    const bytecode = file.subarray(CRC_BYTES);
    return crcOf(source, bytecode) === file.readUInt32LE() ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

export const bytecodePath = (path: string): string => `${path}.${process.version}-${process.arch}`;

const crcOf = (source: Buffer, bytecode: Buffer): number => crc32(bytecode, crc32(source));

/** Every line keeps its number. */
const asFunction = (source: Buffer): string =>
  `(function (exports, require, __filename, __dirname, importModule) {${source.toString()}\n})`;
