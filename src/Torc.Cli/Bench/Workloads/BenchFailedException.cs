namespace Torc.Cli.Bench.Workloads;

/// <summary>The benchmark could not start. The message is a one-line explanation for the user.</summary>
internal sealed class BenchFailedException(string message) : Exception(message);
