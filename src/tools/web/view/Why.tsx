// The explanation of a failed expectation or lookup. Each of its events leads to its moment.
import type { Lookup, Source } from "./api";
import { Disclosure, Events, List, Moment, Notes, Pending, useAnswer } from "./widgets";

interface Props {
  source: Source;
  failure: { expectation: number } | Lookup;
}

export const Why = (props: Props) => (
  <Disclosure key={props.source} summary="Why?">
    <Explanation {...props} />
  </Disclosure>
);

function Explanation({ source, failure }: Props) {
  const { answer, error, isPending } = useAnswer("expectation" in failure ? "why" : "why_lookup", {
    source,
    ...failure,
  });
  if (!answer || isPending) return <Pending error={error} />;
  return (
    <div class="card why">
      <p>
        <Moment at={answer.at} /> {answer.title}: {answer.detail}
      </p>
      {answer.causes.map((cause) => (
        <p key={cause}>
          <b>{cause}</b>
        </p>
      ))}
      <List items={answer.details} limit={4} row={(detail) => detail} />
      {answer.fix && (
        <p>
          {answer.fix[0]} <code>{answer.fix[1]}</code>
        </p>
      )}
      <h4>Most relevant events, latest first</h4>
      <Events events={answer.events} limit={20} />
      <Notes lines={answer.warnings} />
    </div>
  );
}
