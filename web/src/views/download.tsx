// Downloads a deployed file for Desktop Modeler, and says how to deploy it again.

import { useState } from "preact/hooks";
import { DEFAULT_TENANT, selectedTenant } from "../access/tenant.ts";
import { mayOpen } from "../access/views.ts";
import { onThisCluster } from "../command.ts";
import { save } from "../ui/export.tsx";
import { Copy, Dialog } from "../ui/parts.tsx";

type Extension = "bpmn" | "dmn" | "form";

/** A name that Modeler recognizes and a shell takes literally. A resource name can be any text. */
export function fileName(resource: string, extension: Extension): string {
  const stem = resource
    .replace(/.*[/\\]/s, "")
    .replace(/\.(bpmn|dmn|form|xml)$/i, "")
    .replace(/[^\p{L}\p{N}._-]+/gu, "_")
    .replace(/^[.-]+/, "");
  return `${stem || "model"}.${extension}`;
}

export function Download(props: { name: string; extension: Extension; text: string | undefined }) {
  const { extension, text = "" } = props;
  const [isOpen, setOpen] = useState(false);
  const file = fileName(props.name, extension);
  const tenant = selectedTenant() ?? DEFAULT_TENANT;
  const command = onThisCluster(
    `skep deploy${tenant === DEFAULT_TENANT ? "" : ` --tenant ${tenant}`} --watch ${file}`,
  );
  return (
    <>
      <button type="button" disabled={!text} onClick={() => setOpen(true)}>
        Download…
      </button>
      {isOpen && (
        <Dialog
          title="Edit in Desktop Modeler"
          action="Download"
          submit={async () => save(new Blob([text], { type: "application/octet-stream" }), file)}
          close={() => setOpen(false)}
        >
          <p>
            Open <code>{file}</code> in Camunda Desktop Modeler. Keep its ID, so that the changed
            file becomes the next version.
          </p>
          {extension === "bpmn" && !text.includes("BPMNDiagram") && (
            <p class="notice">
              This file has no diagram, so Modeler cannot display it. Edit it as XML.
            </p>
          )}
          <div>
            {mayOpen("deploy") && "To deploy it, drop it on any page of this console. "}
            This command deploys it whenever you save it:
            <div class="command">
              <code>{command}</code>
              <Copy text={command} />
            </div>
          </div>
        </Dialog>
      )}
    </>
  );
}
