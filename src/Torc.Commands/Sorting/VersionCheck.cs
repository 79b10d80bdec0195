using Torc.Commands.Streaming;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Clients.Transactions;

namespace Torc.Commands.Sorting;

/// <summary>
/// Finds out whether the reads of a <see cref="LongCommand"/> were a snapshot, by the rule of
/// <see cref="CheckedRead"/>. The keys and their versions go to a <see cref="Spool"/>, so there may be any number.
/// </summary>
internal sealed class VersionCheck(PlanSteps steps)
{
    private readonly Spool _versions = new(steps); // key blob | version blob
    private int _inFlight;

    /// <summary>The result of <see cref="Verify"/>.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>Records the versions of a batch of keys. It must end before the keys are read.</summary>
    public IEnumerable<PlanStep> Record(IEnumerable<byte[]> keys)
    {
        foreach (byte[] key in keys)
        {
            ReadVersion(key, version =>
            {
                _versions.Tail.WriteBlob(key);
                _versions.Tail.WriteBlob(version);
            });
        }
        yield return AwaitReplies();
        yield return _versions.FlushIfFull();
    }

    /// <summary>Reads the versions again, after the command's last read, until one differs.</summary>
    public IEnumerable<PlanStep> Verify()
    {
        var piece = new ByteWriter();
        for (; !_versions.IsAtEnd && !HasChanged; piece.Clear())
        {
            yield return _versions.Read(piece);
            for (int at = 0; at < piece.Length && !HasChanged;)
            {
                at += VerifyBatch(piece.Written[at..]);
                yield return AwaitReplies();
                yield return steps.Yield();
            }
        }
        piece.Dispose();
    }

    /// <summary>Requests the versions of the first records, and returns the length of those records.</summary>
    private int VerifyBatch(ReadOnlySpan<byte> records)
    {
        var from = new ByteReader(records);
        for (int count = 0; count < PartsPlan.PartsOutstandingMax && from.Remaining > 0; count++)
        {
            ReadOnlySpan<byte> key = from.ReadBlob();
            byte[] before = from.ReadBlob().ToArray();
            ReadVersion(key, after => HasChanged |= !CheckedRead.IsUnchanged(before, after));
        }
        return records.Length - from.Remaining;
    }

    private void ReadVersion(ReadOnlySpan<byte> key, Action<ReadOnlySpan<byte>> onVersion)
    {
        _inFlight++;
        steps.Expect(CheckedRead.AskForVersion(steps.Context, key), reply =>
        {
            _inFlight--;
            if (steps.Succeeds(reply))
                onVersion(reply);
        });
    }

    private PlanStep AwaitReplies() => PlanStep.Until(() => _inFlight == 0);
}
