"use strict";
{
  /** What the monitor renders anew; everything else stays. */
  const parts = ["name", "source", "next", "nodes", "events"].map(id => document.getElementById(id));
  const live = document.getElementById("live");
  let isAsking = false;

  /** Loads the page again and puts in place what is different, so that a reader keeps his place. */
  async function renew() {
    if (isAsking || document.hidden) return;
    isAsking = true;
    try {
      const answer = await fetch(location.href);
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      document.title = page.title;
      for (const part of parts) {
        const fresh = page.getElementById(part.id);
        if (fresh && fresh.innerHTML !== part.innerHTML) part.replaceChildren(...fresh.childNodes);
      }
      if (live.textContent !== "live") live.textContent = "live";
    } catch {
      lose();
    } finally {
      isAsking = false;
    }
  }

  function lose() {
    const text = "the monitor does not respond: this page is out of date";
    if (live.textContent !== text) live.textContent = text;
  }

  const events = new EventSource("events");
  events.addEventListener("status", renew);
  events.addEventListener("error", lose);
  document.addEventListener("visibilitychange", renew);
}
