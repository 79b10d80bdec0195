using System.Buffers.Binary;
using Torc.Commands.Dumps;
using Torc.Commands.Types;
using Torc.Core.Rows;

namespace Torc.Commands.Migration;

/// <summary>
/// Reads an RDB file of Redis or Valkey, one key at a time:
/// <code>
///  "REDIS" and four digits, or "VALKEY" and three | items | 255 | since version 5: CRC-64, or 0 for none
///  item: an <see cref="RdbOpcode"/> and its operands, or a <see cref="DumpType"/>, a key and its value
/// </code>
/// A newer version is read as long as all of its items are known. Failures are those of <see cref="SourceInput"/>.
/// </summary>
public sealed class RdbReader(SourceInput input, SpoolOptions? spool = null) : IDisposable
{
    private const int HeaderBytes = 9, FirstVersionWithChecksum = 5, MetadataClassBytes = 4;

    /// <summary>From Redis 7.4 on, a cluster node saves the size of each slot. Valkey's versions begin at 80.</summary>
    private const int FirstVersionWithSlots = 12;

    private readonly RdbScanner _scanner = new(input);
    private readonly ByteWriter _payload = new();
    private readonly long _start = input.Offset;
    private RdbSpooler? _spooler; // moves large collections to a scratch file
    private ulong _checksum;
    private long _database, _expiryMs;
    private bool _isValkey, _isFromServer, _hasSlots;

    /// <summary>Where the current item begins.</summary>
    public long Offset { get; private set; }

    /// <summary>The key that is being read, or else the last one.</summary>
    public byte[]? Key { get; private set; }

    /// <summary>Whether the current item is the value of <see cref="Key"/>.</summary>
    public bool IsInValue { get; private set; }

    /// <summary>The database that is selected in the replication stream after this snapshot.</summary>
    public int StreamDatabase { get; private set; }

    public static bool IsRdb(ReadOnlySpan<byte> start) => start.StartsWith("REDIS"u8) || start.StartsWith("VALKEY"u8);

    public IEnumerable<SourceRecord> Read()
    {
        input.Release();
        _spooler = spool is null ? null : new RdbSpooler(input, _scanner, spool, Release);
        int version = ReadHeader();
        for (RdbOpcode opcode = BeginItem(); opcode != RdbOpcode.End; opcode = BeginItem())
        {
            bool hasKeys = Key is not null;
            SourceRecord? record = ReadItem(opcode);
            if (!hasKeys && Key is not null && (_hasSlots || (_isFromServer && version >= FirstVersionWithSlots)))
                yield return new ClusterModeRecord(_hasSlots);
            if (record is not null)
                yield return record;
        }
        ulong computed = DumpChecksum.Of(input.Retained, _checksum);
        if (version >= FirstVersionWithChecksum && (ulong)ReadInt64() is not 0 and var stored && stored != computed)
            throw new InvalidDataException("the checksum is wrong, so the data is damaged");
    }

    public void Dispose()
    {
        _payload.Dispose();
        _spooler?.Dispose();
    }

    private int ReadHeader()
    {
        ReadOnlySpan<byte> header = input.Take(HeaderBytes);
        _isValkey = header[0] == 'V';
        return IsRdb(header) && int.TryParse(header[(_isValkey ? ^3 : ^4)..], out int version) && version > 0
            ? version
            : throw new InvalidDataException("the data does not begin with an RDB header");
    }

    private void Release()
    {
        _checksum = DumpChecksum.Of(input.Retained, _checksum);
        input.Release();
    }

    private RdbOpcode BeginItem()
    {
        Release();
        _spooler?.Dispose();
        Offset = input.Offset - _start;
        IsInValue = false;
        return (RdbOpcode)input.ReadByte();
    }

    private SourceRecord? ReadItem(RdbOpcode opcode)
    {
        switch (opcode)
        {
            case RdbOpcode.SelectDatabase:
                _database = long.CreateSaturating(_scanner.ReadNumber());
                return null;
            case RdbOpcode.ExpiryMs:
                _expiryMs = Math.Max(1, ReadInt64());
                return null;
            case RdbOpcode.ExpirySeconds:
                _expiryMs = Math.Max(1, 1_000L * BinaryPrimitives.ReadUInt32LittleEndian(input.Take(sizeof(uint))));
                return null;
            case RdbOpcode.Frequency:
                input.ReadByte();
                return null;
            case RdbOpcode.IdleTime:
                _scanner.ReadNumber();
                return null;
            case RdbOpcode.DatabaseSizes or RdbOpcode.SlotSizes:
                _scanner.SkipNumbers(opcode == RdbOpcode.SlotSizes ? 3 : 2);
                _hasSlots |= opcode == RdbOpcode.SlotSizes;
                return null;
            case RdbOpcode.Auxiliary:
                return ReadAuxiliary();
            case RdbOpcode.Function:
                return new FunctionRecord(_scanner.ReadText());
            case RdbOpcode.PreviewFunction:
                throw new InvalidDataException("the file has a function from a release candidate of Redis 7.0, which "
                    + "no later version reads. Run FUNCTION FLUSH on the source, and take another snapshot");
            case RdbOpcode.ModuleData:
                return ReadModuleData();
            case RdbOpcode.KeyMetadata:
                return ReadKeyMetadata();
            default:
                return ReadKey((DumpType)opcode);
        }
    }

    private ScriptRecord? ReadAuxiliary()
    {
        byte[] name = _scanner.ReadText(), value = _scanner.ReadText();
        if (name.SequenceEqual("repl-stream-db"u8) && int.TryParse(value, out int database))
            StreamDatabase = Math.Max(database, 0);
        _isFromServer |= name.SequenceEqual("ctime"u8);
        _hasSlots |= name.SequenceEqual("slot-info"u8); // Valkey's form of SlotSizes
        return name.SequenceEqual("lua"u8) ? new ScriptRecord(value) : null;
    }

    /// <summary>
    /// Skips a module's global data. Warns only if it contains strings, because an unused module saves nothing but
    /// counts.
    /// </summary>
    private WarningRecord? ReadModuleData()
    {
        string module = ModuleType.NameOf(_scanner.ReadNumber());
        return _scanner.SkipModuleItems()
            ? new WarningRecord($"the module type {module} has data outside of keys, which is not imported. If you use "
                + "search indexes, create them again with FT.CREATE")
            : null;
    }

    private WarningRecord ReadKeyMetadata()
    {
        if (_isValkey)
            throw new InvalidDataException("the snapshot was taken during a slot migration. Take another one after it");
        for (ulong classes = _scanner.ReadNumber(); classes > 0; classes--)
        {
            input.Take(MetadataClassBytes);
            _scanner.SkipModuleItems();
        }
        return new WarningRecord("a module has attached metadata to some keys, which are imported without it");
    }

    private SourceRecord ReadKey(DumpType type)
    {
        Key = _scanner.ReadText();
        IsInValue = true;
        long expiryMs = _expiryMs;
        _expiryMs = 0;
        if (!TryReadPayload(type))
        {
            return _spooler!.Finish(Key, expiryMs) is { } spooled
                ? new KeyRecord(_database, spooled)
                : new UnsupportedRecord(_database, Key, RdbValues.DamagedProblem);
        }
        if (RdbValues.TryDecode(Key, expiryMs, _payload.Written, out string problem) is { } value)
            return new KeyRecord(_database, value);
        return ValueDump.IsEmptyCollection(_payload.Written)
            ? new WarningRecord("the snapshot has collections without elements, which are skipped, as Redis does")
            : new UnsupportedRecord(_database, Key, problem);
    }

    /// <summary>
    /// Copies the value to the payload, in a form that RESTORE accepts. Returns false if the spooler has taken it over.
    /// </summary>
    private bool TryReadPayload(DumpType type)
    {
        int start = input.Retained.Length;
        _payload.Clear();
        if (!_isValkey && type is DumpType.ValkeyHashWithTtls or DumpType.PreviewListPackHashWithTtls)
        {
            // Previews of Redis 7.4 saved absolute expiry times. The released format saves (time - base + 1), so a base
            // of 1 converts between them.
            DumpType released = type == DumpType.PreviewListPackHashWithTtls
                ? DumpType.ListPackHashWithTtls
                : DumpType.HashWithTtls;
            _scanner.SkipPreviewHash(released);
            _payload.WriteByte((byte)released);
            _payload.WriteInt64(1);
        }
        else
        {
            if (_spooler is null || RdbSpooler.KindOf(type) == RowKind.None)
                _scanner.SkipValue(type);
            else if (_spooler.TryBegin(type))
                return false;
            _payload.WriteByte((byte)type);
        }
        _payload.Write(input.Retained[start..]);
        return true;
    }

    private long ReadInt64() => BinaryPrimitives.ReadInt64LittleEndian(input.Take(sizeof(long)));
}
