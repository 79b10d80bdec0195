using System.Numerics;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches.CuckooFilters;

/// <summary>The options of CF.RESERVE and CF.INSERT. The parsers return Redis's error, or null on success.</summary>
internal sealed class CuckooArguments
{
    private const int CapacityMin = 4, CapacityMax = 1 << 30;
    private const string BadCapacityError = "Bad capacity", UnknownOptionError = "Unknown argument received";

    private long _capacity = 1_024, _bucketSize = 2, _iterationsMax = 20, _expansion = 1;

    public bool MayCreate { get; private set; } = true;

    public int ItemsAt { get; private set; } = 2;

    public CuckooHead CreateHead() => new()
    {
        Buckets = (long)BitOperations.RoundUpToPowerOf2((ulong)(_capacity / _bucketSize)),
        BucketSize = (int)_bucketSize,
        IterationsMax = (int)_iterationsMax,
        Expansion = (int)BitOperations.RoundUpToPowerOf2((uint)_expansion),
    };

    public string? ParseReserve(Request request)
    {
        CommandBuffer arguments = request.Arguments;
        if (arguments.Count % 2 == 0)
            return CommandErrors.WrongArgumentCount(request.Spec);
        string? error = ArgumentText.TryInteger(arguments[2], out _capacity) ? null : BadCapacityError;
        for (int at = 3; at < arguments.Count && error is null; at += 2)
        {
            ReadOnlySpan<byte> option = arguments[at], text = arguments[at + 1];
            if (option.Is("BUCKETSIZE"u8))
                error = Parse("BUCKETSIZE", text, 1, CuckooHead.BucketSizeMax, out _bucketSize);
            else if (option.Is("MAXITERATIONS"u8))
                error = Parse("MAXITERATIONS", text, 1, ushort.MaxValue, out _iterationsMax);
            else if (option.Is("EXPANSION"u8))
                error = Parse("EXPANSION", text, 0, CuckooHead.ExpansionMax, out _expansion);
            else
                error = UnknownOptionError;
        }
        return error ?? (_capacity < 2 * _bucketSize || _capacity > CapacityMax
            ? $"Capacity must be in the range [2 * BUCKETSIZE, {CapacityMax}]"
            : null);
    }

    public string? ParseInsert(Request request)
    {
        CommandBuffer arguments = request.Arguments;
        int at = 2;
        for (; at < arguments.Count && !arguments[at].Is("ITEMS"u8); at++)
        {
            if (arguments[at].Is("NOCREATE"u8))
                MayCreate = false;
            else if (!arguments[at].Is("CAPACITY"u8))
                return UnknownOptionError;
            else if (++at < arguments.Count && !ArgumentText.TryInteger(arguments[at], out _capacity))
                return BadCapacityError;
            else if (_capacity is < CapacityMin or > CapacityMax)
                return $"Capacity must be in the range [cf-bucket-size * 2, {CapacityMax}]";
        }
        ItemsAt = at + 1;
        return ItemsAt < arguments.Count ? null : CommandErrors.WrongArgumentCount(request.Spec);
    }

    private static string? Parse(string option, ReadOnlySpan<byte> text, int min, int max, out long value) =>
        !ArgumentText.TryInteger(text, out value) ? $"Couldn't parse {option}"
        : value < min || value > max ? $"{option}: value must be in the range [{min}, {max}]"
        : null;
}
