using System.Runtime.InteropServices;
using System.Text;

namespace Torc.Sql.Wire;

/// <summary>Parses the rows of a COPY FROM incrementally. The input may be split at any byte.</summary>
internal sealed class CopyReader(CopyFormat format, int columnCount, Action<string?[]> onRow)
{
    private const int LineBytesMax = 64 << 20;

    private readonly byte[] _null = Encoding.UTF8.GetBytes(format.Null);
    private readonly List<byte> _line = [], _field = [];
    private bool _isQuoted, _isEscaped, _isAfterCr, _isFinished;

    /// <summary>The one-based number of the line that is being read.</summary>
    public long Line { get; private set; } = 1;

    public void Feed(ReadOnlySpan<byte> bytes)
    {
        foreach (byte next in bytes)
        {
            bool isLfOfCrLf = _isAfterCr && next == '\n';
            _isAfterCr = false;
            if (_isFinished || isLfOfCrLf)
                continue;
            if (next is (byte)'\n' or (byte)'\r' && !_isQuoted && !_isEscaped)
            {
                _isAfterCr = next == '\r';
                EndLine();
                continue;
            }
            _isQuoted ^= format.IsCsv && next == format.Quote && !_isEscaped;
            _isEscaped = !_isEscaped && (format.IsCsv ? _isQuoted && next == format.Escape && next != format.Quote : next == '\\');
            _line.Add(next);
        }
        if (_line.Count > LineBytesMax)
            throw new SqlException(SqlState.LimitExceeded, $"a line of COPY has more than {LineBytesMax} bytes")
            {
                Hint = "Check for an unclosed quote.",
            };
    }

    public void Finish()
    {
        if (_isQuoted)
            throw new SqlException(SqlState.BadCopy, "unterminated CSV quoted field");
        if (_line.Count > 0)
            EndLine();
    }

    private void EndLine()
    {
        ReadOnlySpan<byte> line = CollectionsMarshal.AsSpan(_line);
        // A line that consists of \. marks the end of the data.
        _isFinished = line.SequenceEqual("\\."u8);
        if (!_isFinished && (Line > 1 || !format.HasHeader))
            onRow(Fields(line));
        _line.Clear();
        Line++;
    }

    private string?[] Fields(ReadOnlySpan<byte> line)
    {
        string?[] fields = new string?[columnCount];
        int at = 0;
        for (int index = 0; index < columnCount; index++, at++)
        {
            if (at > line.Length)
                throw new SqlException(SqlState.BadCopy, $"missing data for column {index + 1} of {columnCount}");
            int start = at;
            _field.Clear();
            at = format.IsCsv ? ReadCsv(line, at) : ReadText(line, at);
            fields[index] = line[start..at].SequenceEqual(_null) ? null : BinaryForm.DecodeText(CollectionsMarshal.AsSpan(_field));
        }
        return at > line.Length ? fields : throw new SqlException(SqlState.BadCopy, "extra data after last expected column");
    }

    /// <summary>Reads one CSV field and returns its end offset.</summary>
    private int ReadCsv(ReadOnlySpan<byte> line, int at)
    {
        for (bool isQuoted = false; at < line.Length && (isQuoted || line[at] != format.Delimiter); at++)
        {
            if (isQuoted && line[at] == format.Escape && at + 1 < line.Length && (line[at + 1] == format.Quote || line[at + 1] == format.Escape))
                _field.Add(line[++at]);
            else if (line[at] == format.Quote)
                isQuoted = !isQuoted;
            else
                _field.Add(line[at]);
        }
        return at;
    }

    private int ReadText(ReadOnlySpan<byte> line, int at)
    {
        while (at < line.Length && line[at] != format.Delimiter)
        {
            byte next = line[at++];
            _field.Add(next == '\\' && at < line.Length ? Unescaped(line, ref at) : next);
        }
        return at;
    }

    /// <summary>
    /// Decodes the escape after a backslash: up to three octal digits, x and up to two hex digits, or one character.
    /// </summary>
    private static byte Unescaped(ReadOnlySpan<byte> line, ref int at)
    {
        (int radix, int first, int maxDigits) = line[at] == 'x' ? (16, at + 1, 2) : (8, at, 3);
        int value = 0, end = first;
        for (; end < Math.Min(line.Length, first + maxDigits)
            && "0123456789abcdef".AsSpan(0, radix).IndexOf(char.ToLowerInvariant((char)line[end])) is >= 0 and var digit;
            end++)
            value = (value * radix) + digit;
        if (end > first)
        {
            at = end;
            return (byte)value;
        }
        byte letter = line[at++];
        return CopyFormat.EscapeLetters.IndexOf((char)letter, StringComparison.Ordinal) is >= 0 and var control ? (byte)CopyFormat.ControlCharacters[control] : letter;
    }
}
