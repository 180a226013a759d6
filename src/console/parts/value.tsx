/** Shows a value as JSON, text, protobuf or hex. It is never interpreted as markup. */

import { useSignal } from '@preact/signals';
import { asPlainText, asText, escaped, hexDump, type Key } from '../text/bytes.ts';
import { laidOut } from '../text/json.ts';
import { size } from '../text/numbers.ts';
import { isKubernetes, unknownMessage } from '../text/protobuf.ts';
import { Copy } from './copy.tsx';
import { Tabs } from './tabs.tsx';

const FORMS = ['JSON', 'Text', 'Protobuf', 'Hex'] as const;
type Form = (typeof FORMS)[number];

/** Invisible characters that have effects, such as changing the direction of the text after them. */
const HIDDEN = /((?![\t\r\n])[\p{Cc}\p{Bidi_Control}])/u;
const HIDDEN_MAX = 2000;

/** Characters shown before somebody requests all of them: a browser takes long over megabytes. */
const CHARACTERS_MAX = 100_000;

function inForm(value: Key, form: Form): string | undefined {
  if (form === 'JSON') return laidOut(asText(value) ?? '');
  if (form === 'Text') return asText(value);
  if (form === 'Hex') return hexDump(value);
  // Some texts read as messages as well.
  return isKubernetes(value) || asPlainText(value) === undefined ? unknownMessage(value) : undefined;
}

/** The most readable form. */
function bestForm(value: Key): Form {
  const forms = asPlainText(value) === undefined ? (['Protobuf', 'Text', 'Hex'] as const) : FORMS;
  return forms.find((form) => inForm(value, form) !== undefined) ?? 'Hex';
}

/** For a comparison of two values, line by line. */
export function readable(value: Key): string {
  return inForm(value, bestForm(value)) ?? '';
}

export function Value({ value }: { readonly value: Key }) {
  const chosen = useSignal<Form | undefined>(undefined);
  const isWhole = useSignal(false);
  if (value === '') return <p class="soft note">The value is empty.</p>;
  const shownForms = FORMS.filter((form) => inForm(value, form) !== undefined);
  const form = chosen.value !== undefined && shownForms.includes(chosen.value) ? chosen.value : bestForm(value);
  const text = inForm(value, form) ?? '';
  const isCut = text.length > CHARACTERS_MAX && !isWhole.value;
  return (
    <div class="value-box">
      <div class="row">
        <Tabs label="Form of the value" names={shownForms} current={form} choose={(name) => (chosen.value = name)} />
        <span class="soft">{size(value.length)}</span>
        <Copy text={text} name="Copy value">
          Copy
        </Copy>
      </div>
      <pre role="tabpanel" aria-label="Value" tabIndex={0} class={form === 'Hex' ? 'hex' : undefined}>
        <Characters text={isCut ? text.slice(0, CHARACTERS_MAX) : text} />
      </pre>
      {isCut && (
        <button type="button" class="plain" onClick={() => (isWhole.value = true)}>
          Show all of it
        </button>
      )}
    </div>
  );
}

/** A text whose hidden characters can be seen. To select and copy it gives the text as it is. */
function Characters({ text }: { readonly text: string }) {
  const parts = text.split(HIDDEN);
  if (parts.length > 2 * HIDDEN_MAX) return <>{text}</>;
  return (
    <>
      {parts.map((part, at) =>
        at % 2 === 0 ? (
          part
        ) : (
          <span key={at} class="hidden-character" data-code={escaped(part)}>
            {part}
          </span>
        ),
      )}
    </>
  );
}
