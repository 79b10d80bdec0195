using System.Numerics;
using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// Implements <c>COUNT_DISTINCTISH</c>. A group stores the hashes of up to 256 values, which gives an exact count.
/// Beyond that, it switches to a HyperLogLog (Flajolet et al.) of 4,096 registers, whose standard error is 1.6%.
/// </summary>
internal sealed class EstimateReducer(int slot, Budget budget) : Reducer
{
    private const int Bits = 12, Registers = 1 << Bits, HashesMax = 256, GroupBytes = 72;

    private readonly List<(List<ulong> Hashes, byte[]? Registers)> _groups = [];

    public override void AddGroup()
    {
        _groups.Add(([], null));
        budget.AddMemory(GroupBytes);
    }

    public override void Add(int group, ReadOnlySpan<Value> row)
    {
        if (!budget.SpendBytes(row[slot].Bytes))
            return;
        foreach (ref readonly Value item in ItemsOf(in row[slot]))
            AddHash(group, Values.Hash(item, 0));
    }

    public override void Encode(int group, ByteWriter to)
    {
        to.WriteBlob(_groups[group].Registers);
        to.WriteUInt32((uint)_groups[group].Hashes.Count);
        foreach (ulong hash in _groups[group].Hashes)
            to.WriteUInt64(hash);
    }

    public override void Merge(int group, ref ByteReader from)
    {
        ReadOnlySpan<byte> others = from.ReadBlob();
        if (others.Length == Registers)
        {
            byte[] registers = RegistersOf(group);
            for (int at = 0; at < Registers; at++)
                registers[at] = Math.Max(registers[at], others[at]);
        }
        else if (!others.IsEmpty)
        {
            from.Fail();
        }
        for (int left = from.ReadCount(); left > 0 && !from.Failed; left--)
            AddHash(group, from.ReadUInt64());
    }

    public override Value Result(int group)
    {
        if (_groups[group].Registers is not { } registers)
            return Value.Of(_groups[group].Hashes.Count);
        budget.AddWork(Registers);
        // The constants are from the paper, which also falls back to linear counting for small estimates.
        double estimate = 0.7213 / (1 + 1.079 / Registers) * Registers * Registers / registers.Sum(rank => Math.ScaleB(1, -rank));
        int empty = registers.AsSpan().Count((byte)0);
        return Value.Of(Math.Round(estimate <= 2.5 * Registers && empty > 0 ? Registers * Math.Log((double)Registers / empty) : estimate));
    }

    private static void UpdateRegister(byte[] registers, ulong hash)
    {
        ref byte register = ref registers[hash % Registers];
        register = Math.Max(register, (byte)(BitOperations.LeadingZeroCount(hash | (Registers - 1)) + 1));
    }

    private void AddHash(int group, ulong hash)
    {
        (List<ulong> hashes, byte[]? registers) = _groups[group];
        if (hashes.Contains(hash))
            return;
        if (registers is not null || hashes.Count == HashesMax)
        {
            UpdateRegister(registers ?? RegistersOf(group), hash);
        }
        else
        {
            hashes.Add(hash);
            budget.AddMemory(sizeof(ulong));
        }
    }

    private byte[] RegistersOf(int group)
    {
        (List<ulong> hashes, byte[]? registers) = _groups[group];
        if (registers is not null)
            return registers;
        registers = new byte[Registers];
        foreach (ulong hash in hashes)
            UpdateRegister(registers, hash);
        _groups[group] = ([], registers);
        budget.AddMemory(Registers - hashes.Count * sizeof(ulong));
        return registers;
    }
}
