// Why a caller may, or may not, do something. The question is in the URL, apart from token claims.

import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { rights } from "../../access/rights.ts";
import { features } from "../../api/me.ts";
import { useLoaded } from "../../live.ts";
import { refine } from "../../router.ts";
import { Failure } from "../../ui/parts.tsx";
import { State } from "../../ui/state.tsx";
import { check } from "../instance/value.ts";
import { type Explanation, explain, type Link } from "./data.ts";
import { client, kindOf, tenant, user } from "./kinds.ts";
import { IdInput, Input, optionsOf, Reference, Select } from "./parts.tsx";
import { permissionsOf, ResourceInput, resourceOf, resourceTypes } from "./resources.tsx";

function questionOf(query: URLSearchParams) {
  const type = query.get("type") ?? "PROCESS_DEFINITION";
  return {
    callerType: query.get("callerType") ?? "USER",
    caller: query.get("caller") ?? "",
    groups: query.get("groups") ?? "",
    type,
    permission: query.get("permission") ?? permissionsOf(type)[0] ?? "",
    resource: query.get("resource") ?? "*",
    in: query.get("in") ?? "",
  };
}

type Question = ReturnType<typeof questionOf> & { claims: string };

function requestOf(question: Question, isOwn: boolean): object {
  const claims = question.claims.trim() ? check(question.claims) : undefined;
  if (claims?.problem) throw new Error(`Token claims: ${claims.problem}`);
  return {
    ...(!isOwn && {
      ownerType: question.callerType,
      ownerId: question.caller.trim(),
      groups: question.groups ? question.groups.split(",").map((id) => id.trim()) : undefined,
      claims: claims?.value,
    }),
    resourceType: question.type,
    permissionType: question.permission,
    resourceId: question.resource.trim(),
    tenantId: question.in.trim() || undefined,
  };
}

/** With `isOwn`, the question is about the signed-in user. */
export function Explain({ query, isOwn }: { query: URLSearchParams; isOwn: boolean }) {
  const [claims, setClaims] = useState("");
  const [edited, setEdited] = useState<Question>();
  const question = edited ?? { ...questionOf(query), claims };
  // An answer must never stand beside another question.
  const asked = !edited && query.has("permission") && question;
  const { data, error, reload } = useLoaded(
    async (signal) => asked && explain(requestOf(asked, isOwn), signal),
    [asked, isOwn],
  );
  const control = (name: keyof Question) => ({
    value: question[name],
    change: (value: string) => setEdited({ ...question, [name]: value }),
  });
  const submit = (event: Event) => {
    event.preventDefault();
    refine({ ...question, claims: undefined });
    setClaims(question.claims);
    setEdited(undefined);
    reload();
  };
  return (
    <section class="panel" aria-labelledby="explain">
      <header>
        <h2 id="explain">{isOwn ? "Check my access" : "Check the access of a user or client"}</h2>
      </header>
      <form class="inside work" onSubmit={submit}>
        {!isOwn && (
          <div class="fields">
            <Select
              label="Caller type"
              options={optionsOf([user, client])}
              {...control("callerType")}
            />
            <IdInput kind={kindOf(question.callerType) ?? user} {...control("caller")} />
            {!features().managesGroups && (
              <Input label="Token groups" hint="Separated by commas" {...control("groups")} />
            )}
            {!features().managesUsers && (
              <Input
                label="Token claims"
                hint="As JSON. Without them, no mapping rule matches."
                {...control("claims")}
              />
            )}
          </div>
        )}
        <div class="fields">
          <Select
            label="Resource type"
            options={resourceTypes()}
            value={question.type}
            change={(type) =>
              setEdited({
                ...question,
                type,
                permission: permissionsOf(type)[0] ?? "",
                resource: "*",
              })
            }
          />
          <Select
            label="Permission"
            options={permissionsOf(question.type)}
            {...control("permission")}
          />
          <ResourceInput type={question.type} {...control("resource")} />
          {rights().tenants && (
            <IdInput
              kind={tenant}
              isRequired={false}
              hint="If empty, membership is not checked"
              {...control("in")}
            />
          )}
        </div>
        <p>
          <button type="submit" class="primary">
            Check
          </button>
        </p>
        <Failure error={error} />
        <div class="work" role="status">
          {data && !error && <Answer {...data} />}
        </div>
      </form>
    </section>
  );
}

function Links({ links, separator }: { links: Link[]; separator: string }) {
  return links.map(({ type, id }, index) => (
    <Fragment key={`${type} ${id}`}>
      {index > 0 && separator}
      {kindOf(type)?.noun} <Reference kind={kindOf(type)} id={id} />
    </Fragment>
  ));
}

function Answer({
  allowed,
  reason,
  grants,
  tenantChain,
  memberships,
  sufficientOwners,
}: Explanation) {
  const fact = (label: string, links: Link[], separator: string) =>
    links.length > 0 && (
      <>
        <dt>{label}</dt>
        <dd>
          <Links links={links} separator={separator} />
        </dd>
      </>
    );
  return (
    <>
      <p>
        <State kind={allowed ? "done" : "stuck"}>{allowed ? "Allowed" : "Denied"}</State> {reason}
      </p>
      <dl class="facts chains">
        {grants.map(({ chain, authorization }) => (
          <Fragment key={authorization.authorizationKey}>
            <dt>Granted by</dt>
            <dd>
              <Links links={chain} separator=" → " /> → authorization on{" "}
              <code>{authorization.resourceType}</code> {resourceOf(authorization)}
            </dd>
          </Fragment>
        ))}
        {fact("Tenant", tenantChain, " → ")}
        {!allowed && fact("Member of", memberships, ", ")}
        {fact("Would grant it", sufficientOwners, ", ")}
      </dl>
    </>
  );
}
