// The Metrics page: the list of metrics or, with the parameter metric, the cardinality of one.

import { cardinality } from "./cardinality.js";
import { metricList } from "./metriclist.js";

export function metrics(main, query, signal, onAddress) {
  let leave = new AbortController();
  let update = null; // shows other parameters in the present view, and reports whether it could
  const show = (search) => {
    const parameters = new URLSearchParams(search);
    if (update?.(parameters)) return;
    leave.abort();
    leave = new AbortController();
    const ended = AbortSignal.any([signal, leave.signal]);
    const hadFocus = main.contains(document.activeElement);
    main.replaceChildren();
    if (hadFocus) main.focus();
    update = null;
    if (parameters.get("metric")) update = cardinality(main, parameters, ended);
    else metricList(main, parameters, ended);
  };
  onAddress(show);
  show(query);
}
