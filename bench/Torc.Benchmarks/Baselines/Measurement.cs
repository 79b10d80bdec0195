namespace Torc.Benchmarks.Baselines;

/// <summary>The result of one benchmark.</summary>
/// <param name="Name">The benchmark's class and method.</param>
/// <param name="MedianNanoseconds">The time per operation, as the median over all iterations.</param>
/// <param name="SpreadNanoseconds">
/// The interquartile range of the iterations, which estimates the noise between runs.
/// </param>
/// <param name="AllocatedBytes">The bytes allocated on the managed heap per operation.</param>
public sealed record Measurement(string Name, double MedianNanoseconds, double SpreadNanoseconds, long AllocatedBytes);
