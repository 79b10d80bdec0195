namespace Torc.Cli.Bench.Keys;

/// <summary>The distribution from which a benchmark chooses its keys.</summary>
internal enum KeyDistribution
{
    Uniform,

    /// <summary>A few keys are far more popular than the rest, and are scattered over the key range.</summary>
    Zipfian,

    /// <summary>The most recently inserted keys are the most popular.</summary>
    Latest,

    /// <summary>One key gets half of the operations, and the rest follow <see cref="Zipfian"/>.</summary>
    Hot,
}
