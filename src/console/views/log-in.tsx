/** The login form. The password goes only to the member, and the token is kept only in memory. */

import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { logIn, reasonOf } from '../api/call.ts';
import mark from '../mark.svg';

function textOf(fields: FormData, name: string): string {
  const value = fields.get(name);
  return typeof value === 'string' ? value : '';
}

export function LogIn() {
  const problem = useSignal('');
  const isLoading = useSignal(false);
  const first = useRef<HTMLInputElement>(null);
  useEffect(() => first.current?.focus(), []);

  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    isLoading.value = true;
    problem.value = '';
    try {
      await logIn(textOf(fields, 'name'), textOf(fields, 'password'));
    } catch (error) {
      problem.value = reasonOf(error);
      isLoading.value = false;
    }
  };
  return (
    <main class="log-in">
      <form class="card" onSubmit={(event) => void submit(event)} aria-labelledby="log-in-title">
        <div class="brand">
          <img src={mark} alt="" />
          watchraft
        </div>
        <div>
          <h1 id="log-in-title">Log in</h1>
          <p class="soft">With a user of this cluster. You stay logged in until you reload the page.</p>
        </div>
        <label>
          Name
          <input ref={first} name="name" autocomplete="username" autocapitalize="off" spellcheck={false} required />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        {problem.value !== '' && (
          <p class="state bad" role="alert">
            {problem.value}
          </p>
        )}
        <button type="submit" class="main" disabled={isLoading.value}>
          Log in
        </button>
      </form>
    </main>
  );
}
