// form-js has its own, older copy of Preact. Its fields can only use the elements and options of that.

export * from "../../node_modules/@bpmn-io/form-js-viewer/node_modules/preact";
