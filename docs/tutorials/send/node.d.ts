// What send.mjs uses of Node.js, so that make lint can check its types without a package from npm.
declare module "node:process" {
  const process: {
    env: Record<string, string | undefined>;
    stdin: unknown;
    exit(code: number): never;
  };
  export default process;
}

declare module "node:readline" {
  export function createInterface(options: { input: unknown }): AsyncIterable<string>;
}
