"""An executable model of write batches. README.md describes its scope and its results."""
