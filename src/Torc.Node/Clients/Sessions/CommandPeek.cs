using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Sessions;

/// <summary>Parses the next command of a connection's input without consuming it.</summary>
internal sealed class CommandPeek
{
    /// <summary>
    /// The size limit for a peeked command. It is parsed again when it is consumed, which costs too much for longer
    /// commands.
    /// </summary>
    private const int BytesMax = 1024;

    private readonly ByteWriter _found = ByteWriter.Small(); // the input that Arguments came from
    private readonly RespCommandReader _reader = new();

    /// <summary>The command that <see cref="TryRead"/> has found.</summary>
    public CommandBuffer Arguments { get; } = new();

    /// <summary>Returns false unless the input begins with a short, complete and well-formed command.</summary>
    public bool TryRead(ReadOnlySpan<byte> input, RespLimits limits)
    {
        if (_found.Length > 0 && input.StartsWith(_found.Written))
            return true;
        _found.Clear();
        Arguments.Clear();
        input = input[..Math.Min(input.Length, BytesMax)];
        ReadOnlySpan<byte> rest = input;
        if (_reader.Read(ref rest, Arguments, limits, out _) != ParseOutcome.Command)
        {
            _reader.Reset(); // otherwise it expects the rest of the command
            return false;
        }
        _found.Write(input[..^rest.Length]);
        return true;
    }
}
