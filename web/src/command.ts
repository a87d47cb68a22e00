// Commands for the user's terminal.

/** Names the cluster of this page, since the user's shell may have selected another. */
export function onThisCluster(command: string, origin = location.origin): string {
  // A shell would expand the brackets of an IPv6 address.
  return `${command} --address ${origin.includes("[") ? `'${origin}'` : origin}`;
}
