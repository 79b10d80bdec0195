using Torc.Node.Commands.Units;

namespace Torc.Node.ChangeSets;

/// <summary>What a unit has made of a key within a turn of its shard.</summary>
internal interface ITurnRow
{
    byte Keyspace { get; }

    int Partition { get; }

    ReadOnlySpan<byte> Key { get; }

    /// <summary>Of the row that it is to have.</summary>
    Version Stamp { get; }

    /// <summary>What the row takes more than the one before, about.</summary>
    int BytesMore { get; }

    UnitValue ValueAt(long wallMs);
}
