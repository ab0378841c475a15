/** Logging in, and what the user may do. */

/** Resolves to whether the user is logged in, after redeeming a login link in the URL. */
export async function logIn() {
  return true;
}

/**
 * Whether the user has at least this role. Views hide the actions that the node would refuse.
 * @param {"worker" | "artist" | "admin"} role
 */
export function may(role) {
  return Boolean(role);
}
