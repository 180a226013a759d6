/**
 * The frame around the views: the navigation, the login, and a banner if the member does not respond.
 */

import { useEffect, useRef } from 'preact/hooks';
import { logOut, needsLogIn, user } from './api/call.ts';
import { cluster, nameOf, servingMember, versionOf, watchCluster } from './api/cluster.ts';
import type { Cluster } from './api/types.ts';
import mark from './mark.svg';
import { Icon, type IconName } from './parts/icon.tsx';
import { MemberLink } from './parts/member-link.tsx';
import { Banner } from './parts/notice.tsx';
import { ThemeButton } from './parts/theme.tsx';
import { route } from './route.ts';
import { linkTo } from './text/address.ts';
import { ClientsView } from './views/clients.tsx';
import { ClusterView } from './views/cluster.tsx';
import { KeysView } from './views/keys.tsx';
import { LeasesView } from './views/leases.tsx';
import { LiveView } from './views/live.tsx';
import { LogIn } from './views/log-in.tsx';
import { UsageView } from './views/usage.tsx';
import { UsersView } from './views/users.tsx';
import { WatchersView } from './views/watchers.tsx';

const PAGES = [
  ['cluster', 'Cluster', ClusterView],
  ['watchers', 'Watchers', WatchersView],
  ['keys', 'Keys', KeysView],
  ['live', 'Live', LiveView],
  ['leases', 'Leases', LeasesView],
  ['usage', 'Usage', UsageView],
  ['clients', 'Clients', ClientsView],
  ['users', 'Users', UsersView],
] as const satisfies readonly (readonly [IconName, string, () => unknown])[];

export function App() {
  if (needsLogIn.value) return <LogIn />;
  return <Frame />;
}

function Frame() {
  const { view } = route.value;
  const [name, title, View] = PAGES.find(([page]) => page === view) ?? PAGES[0];
  const main = useRef<HTMLElement>(null);
  const isFirst = useRef(true);
  useEffect(watchCluster, []);
  useEffect(() => {
    document.title = `${title} · watchraft`;
    // Notifies screen readers that the page has changed.
    if (!isFirst.current) main.current?.focus();
    isFirst.current = false;
  }, [title]);
  return (
    <div class="frame">
      <Side current={name} />
      <main ref={main} tabIndex={-1} aria-label={title}>
        <Problem />
        <View key={name} />
      </main>
    </div>
  );
}

function Side({ current }: { readonly current: string }) {
  const { data } = cluster.value;
  const slow = data?.members.reduce((sum, { report }) => sum + (report?.slowWatchers ?? 0), 0) ?? 0;
  return (
    <header class="side">
      <a class="brand" href={linkTo('cluster')}>
        <img src={mark} alt="" />
        watchraft
      </a>
      <nav class="views" aria-label="Views">
        {PAGES.map(([name, title]) => (
          <a key={name} href={linkTo(name)} aria-current={name === current ? 'page' : undefined}>
            <Icon name={name} />
            {title}
            {name === 'watchers' && slow > 0 && (
              <span class="badge" title="Watchers that are behind">
                {slow}
              </span>
            )}
          </a>
        ))}
      </nav>
      <div class="foot">
        {data !== undefined && <Served cluster={data} />}
        <div class="row">
          <ThemeButton />
          {user.value !== '' && (
            <button type="button" class="plain" onClick={logOut}>
              <Icon name="leave" />
              Log out
            </button>
          )}
        </div>
      </div>
    </header>
  );
}

function Served({ cluster: seen }: { readonly cluster: Cluster }) {
  const member = servingMember(seen);
  return (
    <dl>
      <dt>Served by</dt>
      <dd>{member === undefined ? seen.servedBy : nameOf(member)}</dd>
      <dt>Version</dt>
      <dd>{(member && versionOf(member)) ?? '–'}</dd>
      {user.value !== '' && (
        <>
          <dt>User</dt>
          <dd title={user.value}>{user.value}</dd>
        </>
      )}
    </dl>
  );
}

/** Shown while the member does not respond. It links to the consoles of the other members. */
function Problem() {
  const { data, error } = cluster.value;
  if (error === undefined || needsLogIn.value) return null;
  const elsewhere = data?.members.filter(({ id, clientUrls }) => id !== data.servedBy && clientUrls.length > 0) ?? [];
  const reached = elsewhere.filter(({ isReachable }) => isReachable);
  const others = reached.length > 0 ? reached : elsewhere;
  return (
    <Banner tone="bad" title={data === undefined ? error.message : `${error.message} This page shows old data.`}>
      {others.length > 0 && (
        <>
          Look at the cluster through another member:{' '}
          {others.map((member, at) => (
            <span key={member.id}>
              {at > 0 && ', '}
              <MemberLink member={member} />
            </span>
          ))}
        </>
      )}
    </Banner>
  );
}
