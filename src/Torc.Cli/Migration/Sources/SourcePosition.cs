namespace Torc.Cli.Migration.Sources;

/// <summary>The end of a server's replication stream.</summary>
/// <param name="ReplicationId">Redis's ID of the stream.</param>
/// <param name="Offset">The length of the stream.</param>
/// <param name="IsStale">Whether the server is a replica that has lost the link to its primary.</param>
internal sealed record SourcePosition(string ReplicationId, long Offset, bool IsStale);
