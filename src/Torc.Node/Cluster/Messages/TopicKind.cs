namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The kinds of name that a client or node can subscribe to. The numbers are part of the wire format, so a test freezes
/// them.
/// </summary>
public enum TopicKind : byte
{
    /// <summary>SUBSCRIBE, PUBLISH.</summary>
    Channel = 0,

    /// <summary>PSUBSCRIBE: all channels whose names match.</summary>
    Pattern = 1,

    /// <summary>SSUBSCRIBE, SPUBLISH. Shard channels have their own namespace.</summary>
    ShardChannel = 2,

    /// <summary>
    /// Keyspace notifications. The topic name is a number whose bits select the kinds of event that a node wants. One
    /// such topic covers every stored write, for CLIENT TRACKING.
    /// </summary>
    KeyEvents = 3,
}
