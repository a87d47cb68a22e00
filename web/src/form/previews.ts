// Shows images in a document preview. form-js would embed them as blobs, which the console's
// security policy forbids: a script in an SVG blob could run with the user's session.

import { DocumentPreview, type Form } from "@bpmn-io/form-js-viewer";
import { cloneElement, h, type VNode } from "./preact.ts";
import { type FieldProperties, service } from "./services.ts";

type Entry = VNode<{
  endpoint: string;
  maxHeight?: number;
  documentMetadata: { metadata: { fileName: string; contentType?: unknown } };
}>;

function withImage(entry: Entry) {
  const { endpoint, maxHeight, documentMetadata } = entry.props;
  const { fileName, contentType } = documentMetadata.metadata;
  // Without a content type, form-js only offers a download.
  const download = cloneElement(entry, {
    documentMetadata: { ...documentMetadata, metadata: { fileName } },
  });
  if (!/^image\//i.test(String(contentType))) return download;
  const image = h("img", {
    src: endpoint,
    alt: `Preview of ${fileName}`,
    style: { maxHeight },
    onError: ({ target }: Event) => {
      (target as HTMLImageElement).alt = `${fileName} cannot be displayed. Try downloading it.`;
    },
  });
  return h("div", { key: entry.key, class: "image-preview" }, download, image);
}

function render(props: FieldProperties) {
  const field = DocumentPreview(props as never);
  const [label, list, errors] = field.props.children;
  const entries = list.props.children.map((entry: Entry | null) => entry && withImage(entry));
  return cloneElement(field, {}, label, cloneElement(list, {}, entries), errors);
}

export function imagePreviews(form: Form): void {
  service(form, "formFields").register(
    "documentPreview",
    Object.assign(render, { config: DocumentPreview.config }),
  );
}
