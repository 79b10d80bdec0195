namespace Torc.SystemTests.Harness;

/// <summary>
/// Marks tests that <c>.ci/run</c> leaves out. Each value names the part of <c>.ci/nightly</c> that runs them.
/// </summary>
internal static class Nightly
{
    internal const string Trait = "Nightly";

    /// <summary>Slow tests that belong to no other part.</summary>
    internal const string Slow = "slow";

    /// <summary>Tests of the container image and the Aspire sample.</summary>
    internal const string Packaging = "packaging";

    /// <summary>Tests of the files that <c>deploy/release</c> builds.</summary>
    internal const string Release = "release";

    /// <summary>Tests that drive a real browser.</summary>
    internal const string Browser = "browser";

    /// <summary>Tests of third-party frameworks on top of a Redis or PostgreSQL client.</summary>
    internal const string Frameworks = "frameworks";

    /// <summary>Tests of moving data and clients from Redis or Valkey, and back.</summary>
    internal const string Migration = "migration";

    /// <summary>Tests of self-healing, and of backups in a real object store.</summary>
    internal const string Operations = "operations";

    /// <summary>Tests against a real Kubernetes API server and controller manager.</summary>
    internal const string Kubernetes = "kubernetes";

    /// <summary>Tests that lose each data center of a cluster in turn.</summary>
    internal const string Sites = "sites";

    /// <summary>Tests of change feeds and their consumers.</summary>
    internal const string Feeds = "feeds";

    /// <summary>The test that grows a cluster to thirty processes.</summary>
    internal const string Growth = "growth";

    /// <summary>The test that runs a cluster under load for an hour.</summary>
    internal const string Soak = "soak";

    /// <summary>Rolling upgrades from a release before the latest one, which has to be built first.</summary>
    internal const string Upgrades = "upgrades";

    /// <summary>The long comparison of SQL expressions with PostgreSQL, and SQL during an upgrade.</summary>
    internal const string SqlValues = "sql-values";
}
