using Torc.Sql.Running;
using Torc.Sql.Values;

namespace Torc.Sql.Wire;

/// <summary>A statement with bound parameters, whose rows a client can fetch all at once or in batches.</summary>
/// <param name="Formats">
/// Whether each result column uses the binary format. See <see cref="ServerMessages.IsBinary"/>.
/// </param>
internal sealed record Portal(Prepared Prepared, string Text, object?[] Values, bool[] Formats) : IDisposable
{
    /// <summary>The result, or null until the portal is executed.</summary>
    public Result? Result { get; set; }

    public bool IsDone { get; set; }

    /// <summary>Parses the rest of a Bind message, after the portal and statement names.</summary>
    public static Portal Read(ref MessageReader message, Prepared prepared, string text)
    {
        bool[] parameterFormats = ReadFormats(ref message, prepared.Parameters.Length);
        object?[] values = new object?[message.UInt16()];
        if (values.Length != prepared.Parameters.Length)
            throw new SqlException(SqlState.ProtocolViolation,
                $"bind message supplies {values.Length} parameters, "
                + $"but the prepared statement requires {prepared.Parameters.Length}");
        for (int index = 0; index < values.Length; index++)
        {
            SqlType type = prepared.Parameters[index];
            if (message.Int32() is not -1 and var length)
                values[index] = parameterFormats.IsBinary(index)
                    ? BinaryForm.Read(message.Take(length), type)
                    : TextForm.Parse(BinaryForm.DecodeText(message.Take(length)), type);
        }
        bool[] resultFormats = ReadFormats(ref message, prepared.Columns?.Length);
        message.ExpectEnd();
        return new Portal(prepared, text, values, resultFormats);
    }

    public void Dispose() => Result?.Dispose();

    private static bool[] ReadFormats(ref MessageReader message, int? values)
    {
        bool[] formats = new bool[message.UInt16()];
        if (formats.Length > 1 && formats.Length != (values ?? formats.Length))
            throw new SqlException(SqlState.ProtocolViolation, $"bind message has {formats.Length} formats for {values} values");
        for (int index = 0; index < formats.Length; index++)
            formats[index] = message.Int16() switch
            {
                0 => false,
                1 => true,
                var other => throw new SqlException(SqlState.BadParameter, $"unsupported format code: {other}")
            };
        return formats;
    }
}
