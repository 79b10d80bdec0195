using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>The properties of a <see cref="PortableCall"/>. These numbers are sent between nodes.</summary>
[Flags]
internal enum CallTraits : byte
{
    None = 0,

    /// <summary>The previous call in the same message is from the same connection.</summary>
    SameConnection = 1,

    /// <summary>The commands were queued between MULTI and EXEC. Otherwise there is exactly one.</summary>
    MultiExec = 2,

    /// <summary>The client is connected to the port that speaks the Redis Cluster protocol.</summary>
    ClusterClient = 4,

    /// <summary>
    /// The call is an ordinary command, wrapped in a transaction only to keep its place in a pipeline. It must still
    /// update the keyspace hit and miss counters and its keys' access times.
    /// </summary>
    CountsKeyUsage = 8,

    /// <summary>A <see cref="CountsKeyUsage"/> command that only reads.</summary>
    Read = 16,

    /// <summary>The client has sent CLIENT NO-TOUCH.</summary>
    NoTouch = 32,

    /// <summary>The client's node knows that the call's keys are contended.</summary>
    BusyKeys = 64,
}

/// <summary>
/// A transaction in the form in which another node can run it.
/// <code>
/// call     traits u8 | user blob | rules u64 | count u32 | commands
/// command  database u8 | protocol u8 | count u32 | argument blobs
/// </code>
/// </summary>
/// <param name="Traits">See <see cref="CallTraits"/>.</param>
/// <param name="User">The user whose rights apply while the commands run. Empty if they need none.</param>
/// <param name="RulesDigest">
/// A hash of that user's ACL rules and of the script limits on the client's node, or 0. The receiving node compares it
/// with its own, to be sure that it would enforce the same rules.
/// </param>
/// <param name="Commands">
/// The commands, which the client's node has already checked. They carry the client's database numbers, not the IDs
/// under which the databases are stored, which can differ after SWAPDB.
/// </param>
internal sealed record PortableCall(CallTraits Traits, byte[] User, ulong RulesDigest, List<Request> Commands)
{
    public bool Has(CallTraits trait) => (Traits & trait) != 0;

    public static void WriteHeader(ByteWriter to, CallTraits traits, ReadOnlySpan<byte> user, ulong rules, int commands)
    {
        to.WriteByte((byte)traits);
        to.WriteBlob(user);
        to.WriteUInt64(rules);
        to.WriteUInt32((uint)commands);
    }

    public static void WriteCommand(ByteWriter to, byte database, RespProtocol protocol, CommandBuffer arguments)
    {
        to.WriteByte(database);
        to.WriteByte((byte)protocol);
        to.WriteUInt32((uint)arguments.Count);
        for (int index = 0; index < arguments.Count; index++)
            to.WriteBlob(arguments[index]);
    }

    /// <summary>Returns null if the bytes are malformed, or name a command that this node does not know.</summary>
    public static PortableCall? Read(ref ByteReader from, CommandTable table)
    {
        var call = new PortableCall((CallTraits)from.ReadByte(), from.ReadBlob().ToArray(), from.ReadUInt64(), []);
        for (uint count = from.ReadUInt32(); count > 0; count--)
        {
            if (ReadCommand(ref from, table) is not { } command)
                return null;
            call.Commands.Add(command);
        }
        return from.Failed || (call.Commands.Count != 1 && !call.Has(CallTraits.MultiExec)) ? null : call;
    }

    public static Request? ReadCommand(ref ByteReader from, CommandTable table)
    {
        Request command = FreeList<Request>.Rent();
        command.Keyspace = from.ReadByte();
        command.Protocol = (RespProtocol)from.ReadByte();
        for (uint count = from.ReadUInt32(); count > 0 && !from.Failed; count--)
            command.Arguments.Add(from.ReadBlob());
        CommandBuffer arguments = command.Arguments;
        if (from.Failed || arguments.Count == 0 || command.Keyspace >= KeyspaceSettings.UserKeyspacesMax
            || command.Protocol is not (RespProtocol.Resp2 or RespProtocol.Resp3)
            || table.Find(arguments[0]) is not { } spec)
            return null;
        command.Spec = arguments.Count > 1 ? spec.FindSubcommand(arguments[1]) ?? spec : spec;
        if (!command.Spec.AcceptsArgumentCount(arguments.Count))
            return null;
        command.Kind = command.Spec.KindOf(arguments);
        command.ReadLevel = command.WriteLevel = ConsistencyLevel.Quorum;
        return command;
    }

    /// <summary>Returns the commands to their pool.</summary>
    public void Free()
    {
        foreach (Request command in Commands)
        {
            command.Reset();
            FreeList<Request>.Return(command);
        }
        Commands.Clear();
    }
}
