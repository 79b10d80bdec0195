using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Recognizes the keys whose value is read from disk more than once. Paging a value costs more than one read of all of
/// it, so a scan of all keys should not page them. A later key takes the slot of an earlier one.
/// </summary>
internal sealed class RereadFilter
{
    private const int Slots = 1 << 15;

    private uint[]? _marks;

    /// <summary>Returns whether an earlier read had the same key. One command may report its read many times.</summary>
    public bool Note(in RecordKey key, ColdRead read)
    {
        if (read.IsNoted)
            return false;
        read.IsNoted = true;
        _marks ??= new uint[Slots];
        uint mark = (uint)(key.Hash >> 32) | 1;
        bool isKnown = _marks[key.Hash % Slots] == mark;
        _marks[key.Hash % Slots] = mark;
        return isKnown;
    }
}
