/** Encryption with age (age-encryption.org/v1). The library is loaded only for archives that use it. */

import type { Bytes } from '../../base/index.ts';

export type Encrypt = (plaintext: Bytes) => Promise<Bytes>;
export type Decrypt = (ciphertext: Bytes) => Promise<Bytes>;

const SECRET_KEY = /^AGE-SECRET-KEY-/i;

/** `recipients` are public keys. Rejects if one is invalid; the message never quotes it, as it may be a secret key. */
export async function encryptTo(recipients: readonly string[]): Promise<Encrypt> {
  const { Encrypter } = await import('age-encryption');
  const encrypter = new Encrypter();
  for (const [index, recipient] of recipients.entries()) {
    if (SECRET_KEY.test(recipient)) {
      throw new Error("--recipient is a secret key. Give its public key, which 'age-keygen -y' prints");
    }
    try {
      encrypter.addRecipient(recipient);
    } catch {
      throw new Error(`--recipient: key ${index + 1} is not an age public key (age1...)`);
    }
  }
  return (plaintext) => encrypter.encrypt(plaintext);
}

/** `keyFile` is the text of a file that age-keygen wrote. Rejects if it has no valid secret key. */
export async function decryptWith(keyFile: string): Promise<Decrypt> {
  const { Decrypter } = await import('age-encryption');
  const decrypter = new Decrypter();
  const keys = keyFile
    .split(/[\r\n]+/)
    .map((line) => line.trim())
    .filter((line) => SECRET_KEY.test(line));
  if (keys.length === 0) throw new Error('--identity: the file has no line that begins with AGE-SECRET-KEY-');
  for (const [index, key] of keys.entries()) {
    try {
      decrypter.addIdentity(key);
    } catch {
      // The library's message would quote the key.
      throw new Error(`--identity: key ${index + 1} of the file is incomplete or mistyped`);
    }
  }
  return (ciphertext) => decrypter.decrypt(ciphertext);
}
