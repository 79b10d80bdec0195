namespace Torc.Cli.Bench.Workloads;

/// <summary>
/// One generated benchmark operation. A scan reads <paramref name="Count"/> keys, starting at <paramref name="Key"/>.
/// </summary>
internal readonly record struct WorkloadStep(Operation Operation, long Key, int Count = 1);
