// Messages: those that were published, and the subscriptions that wait for one.

import { may, mayOnInstances } from "../../access/rights.ts";
import { call, search } from "../../api/client.ts";
import type { View } from "../../app.tsx";
import { containing, matching, oneOf, period } from "../../criteria.ts";
import { Text } from "../../ui/cells.tsx";
import { Filtered } from "../../ui/criteria.tsx";
import { List } from "../../ui/list.tsx";
import { Empty, Title } from "../../ui/parts.tsx";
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
      <section class="panel">{isPublished ? <Published /> : <Subscriptions />}</section>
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

function Published() {
  const sort = [{ field: "publicationDate", order: "DESC" as const }];
  return (
    <Filtered criteria={ofMessages}>
      {(filter, isFiltered) => (
        <List<Message>
          name="Published messages"
          inputs={[filter]}
          load={(page, signal) => search("/messages", { filter, sort, page }, signal)}
          itemKey={(one) => one.messageKey}
          columns={[
            { title: "Name", cell: link },
            { title: "Correlation key", cell: correlationKeyOf },
            { title: "State", width: "140px", cell: stateOf },
            {
              title: "Message ID",
              width: "15%",
              isMinor: true,
              cell: (one) => <Text of={one.messageId} />,
            },
            { title: "Published", width: "140px", cell: published },
            { title: "Expiry", width: "140px", cell: (one) => <Time at={one.expirationDate} /> },
          ]}
          brief={(one) => [link(one), stateOf(one), correlationKeyOf(one), published(one)]}
          empty={
            <Empty title={isFiltered ? "No message matches the filter." : "No messages yet."} />
          }
        />
      )}
    </Filtered>
  );
}

const ofSubscriptions = [
  containing("name", "Name", "messageName"),
  byCorrelationKey,
  matching("process", "Process ID", "processDefinitionId"),
];

const since = (one: Subscription) => <Time at={one.lastUpdatedDate} />;

function Subscriptions() {
  const sort = [{ field: "lastUpdatedDate", order: "DESC" }];
  return (
    <Filtered criteria={ofSubscriptions}>
      {(filter, isFiltered) => (
        <List<Subscription>
          name="Open subscriptions"
          inputs={[filter]}
          load={(page, signal) =>
            call("POST", "/message-subscriptions/search?open=true", {
              body: { filter, sort, page },
              signal,
            })
          }
          itemKey={(one) => one.messageSubscriptionKey}
          columns={[
            { title: "Name", cell: (one) => <Text of={one.messageName} /> },
            { title: "Correlation key", cell: correlationKeyOf },
            { title: "Process", cell: (one) => <Text of={processOf(one)} /> },
            { title: "Element", isMinor: true, cell: (one) => <Text of={one.elementId} /> },
            { title: "Instance", width: "158px", cell: subscriberOf },
            { title: "Since", width: "140px", cell: since },
          ]}
          brief={(one) => [one.messageName, subscriberOf(one), correlationKeyOf(one), since(one)]}
          empty={
            <Empty
              title={
                isFiltered ? "No subscription matches the filter." : "Nothing waits for a message."
              }
            />
          }
        />
      )}
    </Filtered>
  );
}

export const messagesView = { messages: Messages };
