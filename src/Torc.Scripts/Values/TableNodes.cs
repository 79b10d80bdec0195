using System.Numerics;
using System.Runtime.CompilerServices;

namespace Torc.Scripts.Values;

/// <summary>
/// An entry in a table's hash part. The key remains after its value is set to nil, so that an iteration can continue
/// from it.
/// </summary>
internal struct TableNode
{
    public LuaValue Key;
    public LuaValue Value;
    public int Next; // the index of the next node plus one; 0 ends the chain
}

/// <summary>
/// The hash part of a Lua table: collision chains within one array, as in Lua 5.1. A key's main position is the slot
/// that its hash selects. If that slot is taken by a key with another main position, that key is moved to a free slot.
/// Otherwise the new key takes the free slot.
/// </summary>
internal struct TableNodes
{
    private const int NodeBytes = 40;
    private const int ChainMax = 100;

    private readonly TableNode[]? _nodes;
    private readonly bool _usesFullHash;
    private int _free; // all slots at or above this index are in use

    public TableNodes(Heap heap, int size, bool usesFullHash = false)
    {
        _usesFullHash = usesFullHash;
        if (size <= 0)
            return;
        if (size > 1 << 26)
            throw new LuaError("table overflow", ErrorPosition.LineUnlessInLibrary);
        int rounded = (int)BitOperations.RoundUpToPowerOf2((uint)size);
        heap.ChargeMemory(rounded * (long)NodeBytes);
        _nodes = new TableNode[rounded];
        _free = rounded;
    }

    public readonly bool UsesFullHash => _usesFullHash;

    public readonly bool IsEmpty => _nodes is null;

    public readonly int Size => _nodes?.Length ?? 0;

    /// <summary>
    /// Whether a chain is so long that it suggests hash flooding. The table should then be rebuilt with hashes of the
    /// strings' full contents.
    /// </summary>
    public bool HasLongChain { get; private set; }

    public readonly long Bytes => Size * (long)NodeBytes;

    public readonly ReadOnlySpan<TableNode> All => _nodes;

    public readonly LuaValue FindText(LuaString key)
    {
        TableNode[]? nodes = _nodes;
        if (nodes is null)
            return default;
        uint at = HashOf(key) & (uint)(nodes.Length - 1);
        while (true)
        {
            ref TableNode node = ref nodes[at];
            if (ReferenceEquals(node.Key.Object, key) || (node.Key.Object is LuaString other && other.ContentEquals(key)))
                return node.Value;
            if (node.Next == 0)
                return default;
            at = (uint)node.Next - 1;
        }
    }

    public readonly LuaValue Find(in LuaValue key)
    {
        ref LuaValue slot = ref FindSlot(key);
        return Unsafe.IsNullRef(ref slot) ? default : slot;
    }

    /// <summary>Returns a reference to the key's value, or a null reference if the key has no node.</summary>
    public readonly ref LuaValue FindSlot(in LuaValue key)
    {
        int at = _nodes is null ? -1 : FindIndex(key);
        if (at < 0)
            return ref Unsafe.NullRef<LuaValue>();
        return ref _nodes![at].Value;
    }

    public readonly int IndexOf(in LuaValue key)
    {
        int at = _nodes is null ? -1 : FindIndex(key);
        return at >= 0 ? at : throw new LuaError("invalid key to 'next'", ErrorPosition.LineUnlessInLibrary);
    }

    public readonly bool Next(Heap heap, int from, out LuaValue key, out LuaValue value)
    {
        for (int at = from; at < Size; at++)
        {
            ref TableNode node = ref _nodes![at];
            if (node.Value.IsNil)
            {
                heap.StepsLeft--;
                continue;
            }
            key = node.Key;
            value = node.Value;
            return true;
        }
        key = value = default;
        return false;
    }

    /// <summary>Adds a key that has no node. Returns false if the table must be rehashed first.</summary>
    public bool TryAdd(in LuaValue key, in LuaValue value)
    {
        if (_nodes is null)
            return false;
        int position = MainPosition(key);
        if (!_nodes[position].Value.IsNil)
        {
            if (!_usesFullHash && key.Object is LuaString && ChainLength(position) > ChainMax)
            {
                HasLongChain = true;
                return false;
            }
            int free = TakeFree();
            if (free < 0)
                return false;
            int colliderPosition = MainPosition(_nodes[position].Key);
            if (colliderPosition != position)
            {
                while (_nodes[colliderPosition].Next != position + 1)
                    colliderPosition = _nodes[colliderPosition].Next - 1;
                _nodes[colliderPosition].Next = free + 1;
                _nodes[free] = _nodes[position];
                _nodes[position].Next = 0;
            }
            else
            {
                _nodes[free].Next = _nodes[position].Next;
                _nodes[position].Next = free + 1;
                position = free;
            }
        }
        _nodes[position].Key = key;
        _nodes[position].Value = value;
        return true;
    }

    private readonly int FindIndex(in LuaValue key)
    {
        int at = MainPosition(key);
        while (!LuaValue.RawEquals(_nodes![at].Key, key))
        {
            if (_nodes[at].Next == 0)
                return -1;
            at = _nodes[at].Next - 1;
        }
        return at;
    }

    private readonly uint HashOf(LuaString text) => _usesFullHash ? (uint)(text.FullHash >> 32) : text.Hash;

    private readonly int ChainLength(int at)
    {
        int length = 1;
        for (; _nodes![at].Next != 0 && length <= ChainMax; length++)
            at = _nodes[at].Next - 1;
        return length;
    }

    private int TakeFree()
    {
        while (_free > 0)
        {
            if (_nodes![--_free].Key.IsNil)
                return _free;
        }
        return -1;
    }

    private readonly int MainPosition(in LuaValue key)
    {
        uint size = (uint)_nodes!.Length, odd = (size - 1) | 1;
        if (key.Object is LuaString text)
            return (int)(HashOf(text) & (size - 1));
        if (key.Object is LuaObject other)
            return (int)(other.Identity % odd);
        if (!key.IsNumber)
            return key.IsTrue ? (int)(1 & (size - 1)) : 0;
        if (key.Number == 0)
            return 0;
        ulong bits = BitConverter.DoubleToUInt64Bits(key.Number);
        return (int)(((uint)bits + (uint)(bits >> 32)) % odd);
    }
}
