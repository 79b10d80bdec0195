using System.Text;
using Torc.Base;
using Torc.Cli.Terminal;
using Torc.Protocols.Resp;

namespace Torc.Cli.Shell;

/// <summary>
/// Runs commands from standard input, one per line, with redis-cli's quoting rules. An error reply sets the exit code,
/// but does not stop the later commands.
/// </summary>
internal static class PipedCommands
{
    private const int InputBytes = 64 << 10;

    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    internal static int Run(CommandRunner runner, Stream input, Stream output)
    {
        int code = ExitCode.Done, number = 0;
        using var command = new CommandBuffer();
        using var lines = new BufferedStream(input, InputBytes);
        using var line = new ByteWriter();
        bool isAfterReturn = false;
        while (ReadLine(lines, line, ref isAfterReturn))
        {
            number++;
            command.Clear();
            ReadOnlySpan<byte> text = line.Written;
            bool isValid = command.TryAddLine(number == 1 && text.StartsWith(ByteOrderMark) ? text[ByteOrderMark.Length..] : text);
            if (isValid && command.Count == 0)
                continue;
            if (isValid && command.Count == 1 && Encoding.UTF8.GetString(command[0]).ToLowerInvariant() is "exit" or "quit")
                return code;
            try
            {
                code = Math.Max(code, isValid ? runner.Run(command) : Refuse(output));
            }
            catch (IOException error)
            {
                throw error switch
                {
                    LostReplyException => new LostReplyException(
                        $"line {number}: no reply arrived ({error.Message}); the command may have been executed. "
                            + "Later lines were not sent"),
                    ReplyOutputException => new ReplyOutputException(
                        $"line {number} was answered, but its reply could not be written ({error.Message}). "
                            + "Later lines were not sent"),
                    _ => new NoConnectionException(
                        $"line {number}: {error.Message}. This line and later lines were not sent"),
                };
            }
        }
        return code;
    }

    private static int Refuse(Stream output)
    {
        output.Write("Invalid argument(s): quotes do not match\n"u8);
        output.Flush();
        return ExitCode.Failed;
    }

    /// <summary>A line ends with LF, CR LF, or a CR outside quotes. Returns false at the end of the input.</summary>
    /// <param name="isAfterReturn">The last line ended with CR, so an LF may still belong to it.</param>
    private static bool ReadLine(BufferedStream input, ByteWriter line, ref bool isAfterReturn)
    {
        line.Clear();
        int value = input.ReadByte();
        if (isAfterReturn && value == '\n')
            value = input.ReadByte();
        for (; value >= 0 && value != '\n' && !(value == '\r' && IsComplete(line)); value = input.ReadByte())
            line.WriteByte((byte)value);
        isAfterReturn = value == '\r';
        return value >= 0 || line.Length > 0;
    }

    private static bool IsComplete(ByteWriter line)
    {
        using var command = new CommandBuffer();
        return command.TryAddLine(line.Written);
    }
}
