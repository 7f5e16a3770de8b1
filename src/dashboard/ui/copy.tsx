/** A copy-to-clipboard button. @module */
import { useState } from "preact/hooks";
import type { JSX } from "preact";
import { Icon } from "./icons.tsx";
import { announcement } from "./live/model.ts";

/** How long the button shows the result, in milliseconds. */
const FEEDBACK_MS = 2_000;

/** Props of {@linkcode CopyButton}. */
export interface CopyButtonProps {
  readonly text: () => string;
  readonly label: string;
}

/** Copies the result of `text` to the clipboard when clicked. The Clipboard API is always available on localhost. */
export function CopyButton({ text, label }: CopyButtonProps): JSX.Element {
  const [feedback, setFeedback] = useState<string | undefined>(undefined);
  const onClick = async () => {
    const copied = await navigator.clipboard.writeText(text()).then(() => true, () => false);
    announcement.value = copied ? "Copied" : "The browser did not allow copying";
    setFeedback(copied ? "Copied" : "Copy failed");
    setTimeout(() => setFeedback(undefined), FEEDBACK_MS);
  };
  return (
    <button type="button" class="quiet copy" onClick={() => void onClick()}>
      <Icon name="copy" />
      {feedback ?? label}
    </button>
  );
}
