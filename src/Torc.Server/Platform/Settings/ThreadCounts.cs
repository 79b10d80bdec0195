namespace Torc.Server.Platform.Settings;

/// <summary>How many event loops a node runs, and how many shards it creates unless <c>shards</c> is set.</summary>
/// <remarks>
/// By default a node uses half of the CPUs for requests, and leaves the rest to the kernel's network stack, the log and
/// maintenance. With two or three CPUs, that is a single loop, which spends half of its time on sockets and parsing. A
/// node in memory without peers then gets a second loop to share that work. It keeps a single shard, because
/// transactions across shards cost more. Other nodes keep one loop: the log's threads need the second CPU, and two
/// loops would halve the batches that go to peers.
/// </remarks>
/// <param name="ConfiguredLoops">The value of <c>event-loops</c>, where 0 means automatic.</param>
internal readonly record struct ThreadCounts(int ConfiguredLoops, int Cpus)
{
    public int Shards => ConfiguredLoops > 0 ? ConfiguredLoops : Math.Max(1, Cpus / 2);

    public int EventLoops(bool hasPeersOrLog) =>
        ConfiguredLoops == 0 && Cpus is 2 or 3 && !hasPeersOrLog ? 2 : Shards;
}
