"""Generated scenes for the benchmarks and the gallery."""
