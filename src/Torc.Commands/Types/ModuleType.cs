using Torc.Commands.Dumps;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Types;

/// <summary>
/// A type that belongs to a module in Redis. Its dump is a type ID, then <see cref="ModuleItems"/>, then opcode 0.
/// The ID has six bits for each of the nine characters of the name, and ten bits for the version of the encoding.
/// </summary>
/// <param name="kind">The type code that is stored in rows.</param>
/// <param name="name">The name that TYPE returns, which also identifies the type in a dump.</param>
internal abstract class ModuleType(RowKind kind, string name) : DataType(kind, name)
{
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    private const int NameLength = 9, LetterBits = 6, VersionBits = 10;

    private readonly ulong _firstId = IdOf(name, 0);

    public static ulong IdOf(string name, int version) =>
        name.Aggregate(0UL, static (bits, letter) => bits << LetterBits | (uint)Alphabet.IndexOf(letter)) << VersionBits
        | (uint)version;

    public static string NameOf(ulong dumpId) => string.Concat(Enumerable.Range(0, NameLength)
        .Select(at => Alphabet[(int)(dumpId << (at * LetterBits) >> (64 - LetterBits))]));

    public static int VersionOf(ulong dumpId) => (int)(dumpId % (1 << VersionBits));

    public virtual bool CanLoad(ulong dumpId) =>
        dumpId >> VersionBits == _firstId >> VersionBits && KnowsVersion(VersionOf(dumpId));

    /// <summary>Describes a feature of a dumped value that Torc cannot represent; null if there is none.</summary>
    public virtual string? UnsupportedFeature(ref DumpReader items, ulong dumpId) => null;

    public sealed override ushort Dump(ByteWriter to, ReadOnlySpan<byte> value, long wallMs) =>
        DumpKey(to, [], value, FullValueLimit.BytesMax);

    /// <summary>Like <see cref="Dump"/>, with the name of the key, which some modules store inside the value.</summary>
    /// <remarks>
    /// If Redis's encoding can be many times longer than the stored value, a type falls back to an encoding of its own
    /// when the conversion exceeds <paramref name="convertedBytesMax"/>.
    /// </remarks>
    public ushort DumpKey(ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int convertedBytesMax)
    {
        to.WriteByte((byte)DumpType.Module);
        DumpItems(to, key, value, convertedBytesMax);
        to.WriteByte(ModuleItems.EndOpcode);
        return Redis5DumpVersion;
    }

    public sealed override bool TryLoad(ref DumpReader dump, DumpType type, ByteWriter value) =>
        TryLoadItems(ref dump, dump.Number(), value) && dump.Number() == ModuleItems.EndOpcode && dump.IsComplete;

    protected abstract bool KnowsVersion(int version);

    /// <summary>Writes the type ID, usually with <see cref="WriteId"/>, and then the items.</summary>
    protected abstract void DumpItems(
        ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int convertedBytesMax);

    protected void WriteId(ByteWriter to, int version) => DumpWriter.Number(to, _firstId | (uint)version);

    protected abstract bool TryLoadItems(ref DumpReader dump, ulong dumpId, ByteWriter value);
}
