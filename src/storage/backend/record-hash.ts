/** 32 well-mixed bits of a record's key (the finisher of MurmurHash3, once for each word). */
export function recordHash(main: number, sub: number): number {
  let hash = mix((main >>> 0) ^ 0x9e3779b9);
  hash = mix(hash ^ Math.floor(main / 0x1_0000_0000));
  return mix(hash ^ sub) >>> 0;
}

/** The finisher of MurmurHash3: every bit of the result depends on every bit of the word. */
export function mix(word: number): number {
  let hash = word;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
