using System.Text.Json;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Core.Rows;

namespace Torc.Cli.Migration.Text;

/// <summary>Writes the format that <see cref="JsonRowReader"/> reads.</summary>
internal sealed class JsonRowWriter(Stream output) : IExportWriter
{
    private readonly ByteWriter _line = new();

    public void WriteKey(int database, SavedValue value)
    {
        _line.Clear();
        using (var json = new Utf8JsonWriter(_line, TextValue.RelaxedJsonOptions))
        {
            json.WriteStartObject();
            foreach ((string name, string? text) in TextRow.Names.Zip(TextRow.Of(database, value).Fields))
            {
                if (text is null)
                    continue;
                json.WritePropertyName(name);
                if (name == "db" || (name == "value" && value.Head.Kind != RowKind.String))
                    json.WriteRawValue(text, skipInputValidation: true);
                else
                    json.WriteStringValue(text);
            }
            json.WriteEndObject();
        }
        _line.WriteByte((byte)'\n');
        output.Write(_line.Written);
    }

    public bool TryWriteFunction(ReadOnlySpan<byte> code) => false;

    public void Finish() => output.Flush();

    public void Dispose() => _line.Dispose();
}
