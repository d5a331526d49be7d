/**
 * The service worker. Pages get the two headers without which WebAssembly has a single thread, also from servers that
 * can't send them; every file is kept, so that the page works without a network.
 */
import { files } from "./files.ts";

const worker = self as unknown as ServiceWorkerGlobalScope;
const NAME = `scenivid-${files.version}`;

/** Code and models are in a folder named after their release, so that no cache can mix two releases. */
const RELEASE_FOLDER = /\/[0-9a-f]{12}\//;

worker.addEventListener("install", event => event.waitUntil(install()));
worker.addEventListener("activate", event => {
  // The previous release stays: a tab may still be running it.
  const old = caches
    .keys()
    .then(names => names.filter(name => name.startsWith("scenivid-") && name !== NAME).slice(0, -1));
  event.waitUntil(
    old.then(names => Promise.all(names.map(name => caches.delete(name)))).then(() => worker.clients.claim()),
  );
});
worker.addEventListener("fetch", event => {
  const { request } = event;
  if (request.method === "GET" && new URL(request.url).origin === location.origin) event.respondWith(answer(request));
});

async function install(): Promise<void> {
  const cache = await caches.open(NAME);
  await cache.addAll(files.page.map(address => new Request(address, { cache: "no-cache" })));
  const index = await (await cache.match("."))!.text();
  if (!index.includes(files.version)) throw new Error("the server is between two releases"); // the browser tries again at the next visit
  await worker.skipWaiting();
}

async function answer(request: Request): Promise<Response> {
  const cache = await caches.open(NAME);
  const kept = await (RELEASE_FOLDER.test(request.url) ? caches : cache).match(request, { ignoreSearch: true });
  if (kept) return isolated(kept);
  const fresh = await fetch(request);
  if (fresh.status === 200) await cache.put(request, fresh.clone());
  return isolated(fresh);
}

function isolated(answer: Response): Response {
  if (answer.status === 0) return answer;
  const headers = new Headers(answer.headers);
  headers.set("Cross-Origin-Opener-Policy", "same-origin");
  headers.set("Cross-Origin-Embedder-Policy", "require-corp");
  headers.set("Cross-Origin-Resource-Policy", "same-origin");
  return new Response(answer.body, { status: answer.status, statusText: answer.statusText, headers });
}
