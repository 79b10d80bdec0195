using Torc.Base;
using Torc.Core.Consensus;
using Torc.Platform.Disks;
using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <summary>
/// Stores this node's Paxos promises and accepted proposals for the cluster map: an <see cref="AcceptorState"/>
/// followed by its CRC-32C. The file is created with the data directory, before the identity file. A node must not
/// start if the file is damaged or missing, because it could violate its promises.
/// </summary>
public static class VoteFile
{
    public const string FileName = "VOTE";
    public const string TemporaryName = "VOTE.new";

    private const int BytesMax = ConsensusMessage.ValueBytesMax + 1024;

    private const string Advice =
        "Nothing was changed. Start the node with an empty data directory: it rejoins under the same address and "
            + "fetches its data from the other replicas.";

    /// <summary>
    /// The state of a node that has never voted. It belongs to no epoch and has no birth (the random ID of a data
    /// directory), so it constrains no vote.
    /// </summary>
    public static AcceptorState None { get; } = new(Epoch: 0, Birth: 0, Ballot.None, Ballot.None, ReadOnlyMemory<byte>.Empty);

    /// <summary>
    /// Reads the vote. Returns null if the file is missing and that is allowed. Throws
    /// <see cref="DataDirectoryException"/> if the file is damaged, or missing when it is required.
    /// </summary>
    public static AcceptorState? Read(IDisk disk, string directory, bool mayBeMissing)
    {
        if (DirectoryFile.Read(disk, directory, FileName, BytesMax, Advice) is not { } bytes)
        {
            return mayBeMissing
                ? null
                : throw new DataDirectoryException(
                    $"{Path.Combine(directory, FileName)} is missing. It records the promises that this node made as a "
                        + $"voter, so restore it if you can. Otherwise: {Advice}");
        }
        int checkedBytes = bytes.Length - sizeof(uint);
        if (checkedBytes < 0 || new ByteReader(bytes.AsSpan(checkedBytes)).ReadUInt32() != Crc32C.Compute(bytes.AsSpan(0, checkedBytes))
            || !AcceptorState.TryDecode(bytes.AsSpan(0, checkedBytes), out AcceptorState? vote))
            throw new DataDirectoryException($"{Path.Combine(directory, FileName)}: its checksum does not match: the file is damaged. {Advice}");
        return vote;
    }

    public static byte[] Encode(AcceptorState vote)
    {
        using var bytes = new ByteWriter();
        vote.Encode(bytes);
        bytes.WriteUInt32(Crc32C.Compute(bytes.Written));
        return bytes.Written.ToArray();
    }
}
