/** A link to another member's console, if it advertises a client URL. */

import { nameOf } from '../api/cluster.ts';
import type { Member } from '../api/types.ts';

interface MemberLinkProps {
  readonly member: Member;
  /** Where to go there: '#/watchers'. */
  readonly view?: string;
  readonly text?: string;
}

export function MemberLink({ member, view = '', text = nameOf(member) }: MemberLinkProps) {
  const [url = ''] = member.clientUrls;
  // A member's URL is foreign text, so only http and https addresses become links.
  return /^https?:\/\//.test(url) ? <a href={`${url}/console/${view}`}>{text}</a> : <>{text}</>;
}
