using System.Buffers;
using System.Globalization;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Monitoring;

/// <summary>
/// A reusable copy of a command's arguments for a log. It redacts secrets, and truncates as Redis does. If arguments
/// are omitted, the last one shown says how many.
/// </summary>
internal sealed class ShownArguments
{
    private const int DigitsMax = 10;

    private readonly ArrayBufferWriter<byte> _bytes = new();
    private readonly List<int> _ends = [];

    public static byte[][] Of(CommandSpec spec, CommandBuffer arguments, int argumentsMax, int bytesMax)
    {
        var shown = new ShownArguments();
        shown.Add(spec, arguments, argumentsMax, bytesMax);
        return shown.ToArrays();
    }

    public void Clear()
    {
        _bytes.ResetWrittenCount();
        _ends.Clear();
    }

    public void Add(CommandSpec spec, CommandBuffer arguments, int argumentsMax, int bytesMax)
    {
        int kept = arguments.Count > argumentsMax ? argumentsMax - 1 : arguments.Count;
        for (int i = 0; i < kept; i++)
        {
            ReadOnlySpan<byte> argument = arguments[i];
            if (spec.IsSecret?.Invoke(arguments, i) == true)
                Add("(redacted)"u8);
            else if (argument.Length > bytesMax)
                AddTruncated(argument[..bytesMax], argument.Length - bytesMax, " more bytes)"u8);
            else
                Add(argument);
        }
        if (kept < arguments.Count)
            AddTruncated([], arguments.Count - kept, " more arguments)"u8);
    }

    /// <summary>Adds an argument unchanged.</summary>
    public void Add(ReadOnlySpan<byte> argument)
    {
        _bytes.Write(argument);
        _ends.Add(_bytes.WrittenCount);
    }

    public byte[][] ToArrays() =>
        [.. _ends.Select((end, index) => _bytes.WrittenSpan[(index == 0 ? 0 : _ends[index - 1])..end].ToArray())];

    private void AddTruncated(ReadOnlySpan<byte> start, int omitted, ReadOnlySpan<byte> end)
    {
        _bytes.Write(start);
        _bytes.Write("... ("u8);
        Check.That(omitted.TryFormat(_bytes.GetSpan(DigitsMax), out int digits, default, CultureInfo.InvariantCulture));
        _bytes.Advance(digits);
        Add(end);
    }
}
