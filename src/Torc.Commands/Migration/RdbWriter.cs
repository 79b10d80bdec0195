using System.Runtime.InteropServices;
using System.Text;
using Torc.Commands.Arrays;
using Torc.Commands.Dumps;
using Torc.Commands.Hashes;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Commands.TimeSeries;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Commands.Migration;

/// <summary>
/// Writes the format that <see cref="RdbReader"/> describes. The header always has the version of Redis 7.0, because a
/// server refuses a newer header but accepts any type that it knows. Only a key of a newer type needs a newer server.
/// </summary>
public sealed class RdbWriter : IExportWriter
{
    /// <summary>Bounds the memory for converting a time series, which SYNC does inside a node.</summary>
    private const int SeriesBytesMax = 256 << 20;

    private const int FlushBytes = 256 << 10;
    private const ushort Redis7Version = 10;

    private readonly Action<ReadOnlyMemory<byte>> _output;
    private readonly Action<long>? _truncate;
    private readonly bool _isForValkey;
    private readonly ByteWriter _pending = new(), _value = new();
    private readonly SortedDictionary<string, long> _requirements = new(StringComparer.Ordinal);
    private ulong _checksum;
    private int _database = -1;
    private long _flushedBytes;
    private (long Bytes, ulong Checksum, int Database) _beforePieces;

    /// <param name="output">Receives the file in pieces.</param>
    /// <param name="isForValkey">Writes the format of Valkey 9, whose field TTLs differ from those of Redis.</param>
    /// <param name="truncate">Shortens the output to a length. Null if the output is sent at once.</param>
    public RdbWriter(Action<ReadOnlyMemory<byte>> output, bool isForValkey, Action<long>? truncate = null)
    {
        _output = output;
        _truncate = truncate;
        _isForValkey = isForValkey;
        _pending.Write(isForValkey ? "VALKEY080"u8 : "REDIS0010"u8);
    }

    /// <summary>What a server needs beyond Redis 7.0 to load the file, with the number of keys that need it.</summary>
    public IReadOnlyDictionary<string, long> Requirements => _requirements;

    public void WriteKey(int database, SavedValue value)
    {
        BeginKey(database, value.Head);
        _value.Clear();
        if (_isForValkey && value.Head.HasFieldExpiries(value.Bytes))
            ElementDump.WriteValkeyHash(_value, value.Bytes);
        else
            WriteValue(database, value);
        _pending.WriteByte(_value.Written[0]);
        DumpWriter.Text(_pending, value.Key);
        _pending.Write(_value.Written[1..]);
        if (_pending.Length >= FlushBytes)
            Flush();
    }

    public bool TryWriteInPieces(int database, SavedValue start, IEnumerable<ReadOnlyMemory<byte>> rest)
    {
        RowKind kind = start.Head.Kind;
        HashHeader hash = kind == RowKind.Hash ? HashHeader.Read(start.Bytes) : default;
        if (DataTypes.Find(kind) is not ({ } type and (CollectionType or ArrayType))
            || (start.Head.HasFieldExpiries(start.Bytes) && !hash.IsIndexed))
            return false;
        if (_truncate is not null)
            Flush();
        _beforePieces = (_flushedBytes, _checksum, _database);
        BeginKey(database, start.Head);
        _pending.WriteByte((byte)(!hash.IsIndexed ? type.DumpTypes[0]
            : _isForValkey ? DumpType.ValkeyHashWithTtls : DumpType.HashWithTtls));
        DumpWriter.Text(_pending, start.Key);
        if (hash.IsIndexed && !_isForValkey)
            _pending.WriteInt64(hash.EarliestMs);
        int uncounted = kind == RowKind.Array ? 1 : hash.Deadlines; // the head of an array is not an element
        DumpWriter.Number(_pending, (ulong)(LargeRow.CountOf(kind, start.Bytes) - uncounted));
        List<byte> unwritten = [];
        int headerBytes = ValuePatch.HeaderBytesOf(kind, start.Bytes);
        foreach (ReadOnlyMemory<byte> piece in rest.Prepend(start.Bytes.AsMemory(headerBytes)))
        {
            unwritten.AddRange(piece.Span);
            unwritten.RemoveRange(0, WriteElements(kind, hash.EarliestMs, CollectionsMarshal.AsSpan(unwritten)));
        }
        Check.That(unwritten.Count == 0);
        if (hash.IsIndexed && !_isForValkey)
            NoteRequirement(start, HashType.FieldExpiryDumpVersion);
        else if (kind == RowKind.Array)
            NoteRequirement(start, ArrayDump.RdbVersion);
        return true;
    }

    public bool TryDiscardPieces()
    {
        if (_truncate is null)
            return false;
        _pending.Clear();
        (_flushedBytes, _checksum, _database) = _beforePieces;
        _truncate(_flushedBytes);
        return true;
    }

    public bool TryWriteFunction(ReadOnlySpan<byte> code)
    {
        _pending.WriteByte((byte)RdbOpcode.Function);
        DumpWriter.Text(_pending, code);
        return true;
    }

    public void Finish()
    {
        _pending.WriteByte((byte)RdbOpcode.End);
        _pending.WriteUInt64(DumpChecksum.Of(_pending.Written, _checksum));
        Flush();
    }

    public void Dispose()
    {
        _pending.Dispose();
        _value.Dispose();
    }

    /// <summary>
    /// Returns whether a field has one of the lengths for which Redis 7.0 and 8.8 encode the end of a listpack item
    /// differently. No encoding suits both.
    /// </summary>
    private static bool HasBoundaryLength(StreamView stream)
    {
        for (StreamEntries entries = stream.Entries(StreamId.Zero, StreamId.Max); entries.MoveNext();)
        {
            for (StreamFields fields = entries.Fields; fields.MoveNext();)
            {
                if (IsBoundary(fields.Name.Length) || IsBoundary(fields.Value.Length))
                    return true;
            }
        }
        return false;

        static bool IsBoundary(int length) => length is 16_378 or 2_097_146 or 268_435_450;
    }

    private void BeginKey(int database, ValueHead head)
    {
        if (database != _database)
        {
            _database = database;
            _pending.WriteByte((byte)RdbOpcode.SelectDatabase);
            DumpWriter.Number(_pending, (ulong)database);
        }
        if (head.ExpiryMs != 0)
        {
            _pending.WriteByte((byte)RdbOpcode.ExpiryMs);
            _pending.WriteInt64(head.ExpiryMs);
        }
    }

    /// <summary>
    /// Writes the complete elements at the start of the bytes, and returns the number of bytes consumed.
    /// <paramref name="earliestMs"/> is 0 unless they belong to a hash with field TTLs.
    /// </summary>
    private int WriteElements(RowKind kind, long earliestMs, ReadOnlySpan<byte> packed)
    {
        int used = 0;
        for (int length; (length = PackedElements.FirstLength(kind, packed[used..])) > 0; used += length)
        {
            ElementReader element = PackedElements.Read(kind, packed.Slice(used, length));
            if (element.IsDeadline)
                continue;
            if (kind == RowKind.Array)
                ArrayDump.Write(_pending, new ArrayElement(element.Name));
            else if (earliestMs != 0 && _isForValkey)
                ElementDump.WriteValkeyField(_pending, element);
            else
                ElementDump.WriteElement(_pending, kind, element, earliestMs);
            if (_pending.Length >= FlushBytes)
                Flush();
        }
        return used;
    }

    private void WriteValue(int database, SavedValue value)
    {
        RowKind kind = value.Head.Kind;
        ushort version = ValueDump.Write(_value, kind, value.Key, value.Bytes, wallMs: 0, SeriesBytesMax);
        if (kind == RowKind.Series && SeriesType.IsStoredForm(_value.Written))
        {
            throw new MigrationException($"the time series '{Encoding.UTF8.GetString(value.Key)}' in database "
                + $"{database} needs more than {SeriesBytesMax >> 20} MB in Redis's encoding. Shorten it with TS.DEL");
        }
        NoteRequirement(value, version);
    }

    private void NoteRequirement(SavedValue value, ushort version)
    {
        RowKind kind = value.Head.Kind;
        string? requirement = DataTypes.Of(kind) is ModuleType module ? $"the module for {module.Name}"
            : kind == RowKind.Stream && HasBoundaryLength(new StreamView(value.Bytes))
                ? "Redis 8.8 or Valkey 9.1 for a stream field of a length that Redis 7.0 misreads"
            : version <= Redis7Version ? null
            : kind == RowKind.Array ? "Redis 8.8 for arrays"
            : kind == RowKind.Hash ? "Redis 7.4 for field TTLs (for Valkey 9, use --format valkey)"
            : "Redis 8.8 for XNACK or idempotent stream producers";
        if (requirement is not null)
            _requirements[requirement] = _requirements.GetValueOrDefault(requirement) + 1;
    }

    private void Flush()
    {
        _checksum = DumpChecksum.Of(_pending.Written, _checksum);
        _output(_pending.WrittenMemory);
        _flushedBytes += _pending.Length;
        _pending.Clear();
    }
}
