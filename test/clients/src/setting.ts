/** Returns a setting that the Go test passed in the environment. */
export function setting(name: string): string {
  const value = process.env[name];
  if (!value) {
    throw new Error(`${name} is not set; run make interop-clients`);
  }
  return value;
}

/** Returns a URL setting. It throws unless the URL is on loopback, so no client can fall back to a real host. */
export function endpoint(name: string): string {
  const url = setting(name);
  if (new URL(url).hostname !== "127.0.0.1") {
    throw new Error(`${name} is ${url}, want a URL on 127.0.0.1`);
  }
  return url;
}
