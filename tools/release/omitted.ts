/** Takes the place of the modules that the image omits. See bundle.ts. */
throw new Error(
  "The container image does not include demo or cloud. Run them from the source code.",
);
