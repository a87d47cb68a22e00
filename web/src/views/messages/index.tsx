// Messages: those that were published, and the subscriptions that wait for one.

import { may, mayOnInstances } from "../../access/rights.ts";
import { call } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { byProcess, containing, matching, oneOf, period } from "../../criteria.ts";
import { textColumn, timeColumn } from "../../ui/cells.tsx";
import { useCriteria } from "../../ui/criteria.tsx";
import { type ListColumn, Listing } from "../../ui/listing.tsx";
import { Title } from "../../ui/parts.tsx";
import { Time } from "../../ui/time.tsx";
import { SendMessage } from "../play/events.tsx";
import { OneMessage } from "./message.tsx";
import {
  correlationKeyOf,
  type Message,
  processOf,
  type Subscription,
  stateOf,
  states,
  subscriberOf,
} from "./parts.tsx";

const Messages: View = ({ place: { path } }) => {
  const [, part] = path;
  if (part && part !== "subscriptions") return <OneMessage key={part} of={part} />;
  const isPublished = may("MESSAGE", "READ") && !part;
  return (
    <>
      <Title
        actions={(mayOnInstances("UPDATE") || mayOnInstances("CREATE")) && <SendMessage name="" />}
      >
        {isPublished ? "Messages" : "Open subscriptions"}
      </Title>
      {isPublished ? <Published /> : <Subscriptions />}
    </>
  );
};

const byCorrelationKey = matching("key", "Correlation key", "correlationKey");
const ofMessages = [
  containing("name", "Name", "name"),
  byCorrelationKey,
  oneOf("state", "State", "state", Object.keys(states)),
  ...period("Published", "publicationDate"),
];

const link = (one: Message) => (
  <a href={`/messages/${one.messageKey}`} title={one.name}>
    {one.name}
  </a>
);
const published = (one: Message) => <Time at={one.publicationDate} />;

const keyColumn: ListColumn<Message | Subscription> = {
  title: "Correlation key",
  cell: correlationKeyOf,
  value: (one) => one.correlationKey,
};

function Published() {
  const filters = useCriteria(ofMessages);
  return (
    <Listing<Message>
      noun="messages"
      filters={filters}
      source="/messages"
      query={{ filter: filters.filter, sort: [{ field: "publicationDate", order: "DESC" }] }}
      itemKey={(one) => one.messageKey}
      columns={[
        { title: "Name", cell: link, value: (one) => one.name },
        keyColumn,
        { title: "State", width: "140px", cell: stateOf, value: (one) => one.state.toLowerCase() },
        {
          ...textColumn<Message>("Message ID", (one) => one.messageId),
          width: "15%",
          isMinor: true,
        },
        timeColumn("Published", (one) => one.publicationDate),
        timeColumn("Expiry", (one) => one.expirationDate),
      ]}
      brief={(one) => [link(one), stateOf(one), correlationKeyOf(one), published(one)]}
    />
  );
}

const ofSubscriptions = [containing("name", "Name", "messageName"), byCorrelationKey, byProcess];

const since = (one: Subscription) => <Time at={one.lastUpdatedDate} />;

function Subscriptions() {
  const filters = useCriteria(ofSubscriptions);
  return (
    <Listing<Subscription>
      noun="subscriptions"
      filters={filters}
      source={(body, signal) =>
        call("POST", "/message-subscriptions/search?open=true", { body, signal })
      }
      query={{ filter: filters.filter, sort: [{ field: "lastUpdatedDate", order: "DESC" }] }}
      itemKey={(one) => one.messageSubscriptionKey}
      columns={[
        textColumn("Name", (one) => one.messageName),
        keyColumn,
        textColumn("Process", processOf),
        { ...textColumn<Subscription>("Element", (one) => one.elementId), isMinor: true },
        {
          title: "Instance",
          width: "158px",
          cell: subscriberOf,
          value: (one) => one.processInstanceKey,
        },
        timeColumn("Since", (one) => one.lastUpdatedDate),
      ]}
      brief={(one) => [one.messageName, subscriberOf(one), correlationKeyOf(one), since(one)]}
      empty="Nothing waits for a message."
    />
  );
}

export const messagesView = { messages: Messages };
