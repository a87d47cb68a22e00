// One message: who has received it, or else which subscriptions nearly match.

import { call, search } from "../../api/client.ts";
import { useLoaded } from "../../live.ts";
import { address } from "../../router.ts";
import { InstanceLink, Text } from "../../ui/cells.tsx";
import { Head } from "../../ui/head.tsx";
import { List } from "../../ui/list.tsx";
import { Empty, Failure, Title } from "../../ui/parts.tsx";
import { useTenantOf } from "../../ui/tenant.tsx";
import { Time } from "../../ui/time.tsx";
import {
  correlationKeyOf,
  type Message,
  processOf,
  type Subscription,
  stateOf,
  states,
  subscriberOf,
} from "./parts.tsx";

/** Milliseconds between searches for near matches. */
const PAUSE = 3000;

export function OneMessage({ of }: { of: string }) {
  const { data, error } = useLoaded(
    (signal) => call<Message>("GET", address(["messages", of]), { signal }),
    [of],
  );
  useTenantOf(data);
  const name = data?.name ?? "Message";
  return (
    <>
      <Title name={name} trail={<a href="/messages">Messages</a>}>
        {name} {data && stateOf(data)}
      </Title>
      <Failure error={error} />
      {!data && !error && <p class="muted">Loading…</p>}
      {data && <Facts {...data} />}
      {data?.state === "CORRELATED" && <Receivers {...data} />}
      {(data?.state === "BUFFERED" || data?.state === "EXPIRED") && <NearMatches {...data} />}
    </>
  );
}

function Facts(message: Message) {
  return (
    <section class="panel" aria-label="Details">
      <header>{states[message.state]?.meaning}</header>
      <dl class="inside facts">
        <dt>Correlation key</dt>
        <dd>{correlationKeyOf(message)}</dd>
        <dt>Published</dt>
        <dd>
          <Time at={message.publicationDate} />
        </dd>
        <dt>Expiry</dt>
        <dd>
          <Time at={message.expirationDate} />
        </dd>
        <dt>Message ID</dt>
        <dd>
          <Text of={message.messageId} />
        </dd>
        <dt>Business ID</dt>
        <dd>
          <Text of={message.businessId} />
        </dd>
        <dt>Key</dt>
        <dd class="key">{message.messageKey}</dd>
      </dl>
    </section>
  );
}

interface Receiver {
  subscriptionKey: string;
  processInstanceKey: string;
  processDefinitionId: string;
  elementId: string;
  correlationTime: string;
}

function Receivers({ messageKey }: Message) {
  return (
    <section class="panel" aria-labelledby="receivers">
      <header>
        <h2 id="receivers">Receivers</h2>
      </header>
      <List<Receiver>
        name="Receivers"
        inputs={[messageKey]}
        load={(page, signal) =>
          search("/correlated-message-subscriptions", { filter: { messageKey }, page }, signal)
        }
        itemKey={(one) => `${one.subscriptionKey} ${one.processInstanceKey}`}
        columns={[
          {
            title: "Instance",
            width: "164px",
            cell: (one) => <InstanceLink of={one.processInstanceKey} />,
          },
          { title: "Process", cell: (one) => <Text of={one.processDefinitionId} /> },
          { title: "Element", cell: (one) => <Text of={one.elementId} /> },
          { title: "Correlated", width: "140px", cell: (one) => <Time at={one.correlationTime} /> },
        ]}
        empty={<Empty title="Its receivers were deleted, or you may not read them." />}
      />
    </section>
  );
}

interface NearMatch {
  differences: string[];
  reason: string;
  subscription: Subscription;
}

function NearMatches({ messageKey }: Message) {
  const { data, error } = useLoaded(
    (signal) =>
      call<{ items: NearMatch[] }>("GET", `/messages/${messageKey}/near-matches`, { signal }),
    [messageKey],
    { pause: PAUSE },
  );
  return (
    <section class="panel near-matches" aria-labelledby="near">
      <header>
        <h2 id="near">Nearest subscriptions</h2>
        <a href="/messages/subscriptions">Show all open ones</a>
      </header>
      <Failure error={error} />
      {!data && !error && <p class="inside muted">Loading…</p>}
      {data?.items.length === 0 && (
        <Empty title="No open subscription has a similar name or key.">
          Those of instances that have moved on or ended are listed only if they match exactly.
        </Empty>
      )}
      {!!data?.items.length && (
        <table class="cards">
          <Head of={["Reason", "Name", "Correlation key", "Process", "Instance"]} />
          <tbody>
            {data.items.map(({ differences, reason, subscription: one }) => (
              <tr key={one.messageSubscriptionKey}>
                <td>{reason}</td>
                <td data-label="Name" class={differences.includes("name") ? "wrong" : undefined}>
                  {one.messageName}
                </td>
                <td
                  data-label="Correlation key"
                  class={differences.includes("correlationKey") ? "wrong" : undefined}
                >
                  {correlationKeyOf(one)}
                </td>
                <td data-label="Process">{processOf(one)}</td>
                <td data-label="Instance">{subscriberOf(one)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
