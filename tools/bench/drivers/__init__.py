"""Programs and helpers that run the measured side of a benchmark."""
