using System.Text;
using Torc.Base;

namespace Torc.Scripts.Values;

/// <summary>
/// An immutable Lua string. It uses the hash function of Lua 5.1, so that tables iterate in the same order as in Redis.
/// </summary>
internal sealed class LuaString(byte[] text) : LuaObject
{
    /// <summary>The memory overhead of each string.</summary>
    public const int OverheadBytes = 72;

    private const int LongBytesMin = 64;

    public static readonly LuaString Empty = Constant("");

    private byte[] _bytes = text;
    private ulong _fullHash;
    private uint _hash;
    private bool _isHashed;

    public ReadOnlySpan<byte> Bytes => _bytes;

    public byte[] Array => _bytes;

    public int Length => _bytes.Length;

    public override string TypeName => "string";

    public uint Hash
    {
        get
        {
            if (!_isHashed)
            {
                _hash = ComputeHash(_bytes);
                _isHashed = true;
            }
            return _hash;
        }
    }

    /// <summary>
    /// Creates a constant for the interpreter or a compiled script. It may be shared, and counts toward no script's
    /// memory.
    /// </summary>
    public static LuaString Constant(string text) => Constant(Encoding.Latin1.GetBytes(text));

    /// <inheritdoc cref="Constant(string)"/>
    public static LuaString Constant(ReadOnlySpan<byte> text)
    {
        var constant = new LuaString(text.ToArray()) { MarkEpoch = Heap.ExemptFromAccounting };
        _ = constant.Hash; // compute the hash now, before threads share the string
        return constant;
    }

    /// <summary>
    /// A hash of all bytes, which distinguishes strings that were crafted to collide in <see cref="Hash"/>.
    /// </summary>
    public ulong FullHash
    {
        get
        {
            if (_fullHash == 0)
                _fullHash = StableHash.Hash64(_bytes, 1) | 1;
            return _fullHash;
        }
    }

    /// <summary>
    /// Compares the contents. Long strings that are equal share one array afterward, so that comparing them again is
    /// fast.
    /// </summary>
    public bool ContentEquals(LuaString other)
    {
        if (ReferenceEquals(_bytes, other._bytes))
            return true;
        if (Length != other.Length || Hash != other.Hash || (Length >= LongBytesMin && FullHash != other.FullHash) || !Bytes.SequenceEqual(other.Bytes))
            return false;
        if (Length >= LongBytesMin)
            _bytes = other._bytes;
        return true;
    }

    public override string ToString() => Encoding.Latin1.GetString(_bytes);

    // Long strings are sampled: 32 bytes at most.
    private static uint ComputeHash(ReadOnlySpan<byte> text)
    {
        uint hash = (uint)text.Length;
        int step = (text.Length >> 5) + 1;
        for (int at = text.Length; at >= step; at -= step)
            hash ^= (hash << 5) + (hash >> 2) + text[at - 1];
        return hash;
    }
}
