using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.BloomFilters;

/// <summary>The arguments of the commands that may create a filter. The parsers return an error, or null.</summary>
internal struct BloomArguments()
{
    private const long CapacityMax = 1 << 30;

    /// <summary>Redis lowers a higher error rate to this one.</summary>
    private const double ErrorRateMax = 0.25;

    private double _errorRate = 0.01;
    private long _capacity = 100;
    private long? _expansion;
    private bool _isNonScaling;

    public bool MayCreate { get; private set; } = true;

    /// <summary>The index of the first item.</summary>
    public int ItemsAt { get; private set; } = 2;

    /// <summary>Creates the layout of a new filter. Returns null if the filter would be too large.</summary>
    public readonly BloomLayout? CreateLayout() => BloomLayout.Create(
        _capacity, Math.Min(_errorRate, ErrorRateMax), (uint)(_expansion ?? BloomLayout.DefaultExpansion),
        isScaling: !_isNonScaling && _expansion != 0);

    public string? ParseReserve(CommandBuffer arguments)
    {
        string? error = ParseErrorRate(arguments[2]) ?? ParseCapacity(arguments[3]);
        for (int at = 4; at < arguments.Count && error is null; at++)
        {
            if (arguments[at].Is("NONSCALING"u8))
                _isNonScaling = true;
            else if (arguments[at].Is("EXPANSION"u8))
                error = ++at < arguments.Count ? ParseExpansion(arguments[at]) : "ERR no expansion";
            else
                error = "ERR unknown option: expected EXPANSION or NONSCALING";
        }
        return error ?? (_isNonScaling && _expansion > 0 ? "ERR Nonscaling filters cannot expand" : null);
    }

    public string? ParseInsert(Request request)
    {
        CommandBuffer arguments = request.Arguments;
        string? error = null;
        int at = 2;
        for (; at < arguments.Count - 1 && error is null && !arguments[at].Is("ITEMS"u8); at++)
        {
            ReadOnlySpan<byte> option = arguments[at];
            if (option.Is("NOCREATE"u8))
                MayCreate = false;
            else if (option.Is("NONSCALING"u8))
                _isNonScaling = true;
            else if (option.Is("CAPACITY"u8))
                error = ParseCapacity(arguments[++at]);
            else if (option.Is("ERROR"u8))
                error = ParseErrorRate(arguments[++at]);
            else if (option.Is("EXPANSION"u8))
                error = ParseExpansion(arguments[++at]);
            else
                error = "ERR unknown option: expected CAPACITY, ERROR, EXPANSION, NOCREATE, NONSCALING or ITEMS";
        }
        ItemsAt = at + 1;
        return error ?? (ItemsAt < arguments.Count ? null : CommandErrors.WrongArgumentCount(request.Spec));
    }

    private string? ParseErrorRate(ReadOnlySpan<byte> text)
    {
        if (!ArgumentText.TryDouble(text, out _errorRate))
            return "ERR bad error rate";
        return _errorRate is > 0 and < 1 ? null : "ERR error rate must be in the range (0.000000, 1.000000)";
    }

    private string? ParseCapacity(ReadOnlySpan<byte> text)
    {
        if (!ArgumentText.TryInteger(text, out _capacity))
            return "ERR bad capacity";
        return _capacity is > 0 and <= CapacityMax ? null : $"ERR capacity must be in the range [1, {CapacityMax}]";
    }

    private string? ParseExpansion(ReadOnlySpan<byte> text)
    {
        if (!ArgumentText.TryInteger(text, out long expansion))
            return "ERR bad expansion";
        _expansion = expansion;
        return expansion is >= 0 and <= BloomLayout.ExpansionMax
            ? null
            : $"ERR expansion must be in the range [0, {BloomLayout.ExpansionMax}]";
    }
}
