"""The outside test suites for search, JSON and time series, which run-modules runs."""
