using System.Globalization;
using System.Text;
using Torc.Protocols.Resp;

namespace Torc.Cli.Migration.Following;

/// <summary>An entry of a change feed with new values, as docs/reference/feed-entries.md describes it.</summary>
internal sealed class ChangeEntry
{
    internal ChangeEntry(int database, RespValue entry)
    {
        Id = entry.Items[0].Text;
        IReadOnlyList<RespValue> fields = entry.Items[1].Items;
        Name = new KeyName(database, entry.Items[1]["key"]!.Bytes.ToArray());
        for (int at = 0; at < fields.Count; at += 2)
        {
            ReadOnlySpan<byte> name = fields[at].Bytes.Span;
            int prefix = name.IndexOf((byte)':') + 1;
            Bytes += name.Length + fields[at + 1].Bytes.Length;
            Add(Encoding.Latin1.GetString(prefix == 0 ? name : name[..prefix]), name[prefix..], fields[at + 1]);
        }
    }

    internal string Id { get; }

    internal KeyName Name { get; }

    internal int Bytes { get; }

    internal string Event { get; private set; } = "";

    internal string Type { get; private set; } = "";

    internal string Version { get; private set; } = "";

    internal long TimeMs { get; private set; }

    /// <summary>The key's expiry time after the change, or 0.</summary>
    internal long ExpiryMs { get; private set; }

    internal bool IsReset { get; private set; }

    internal bool IsTruncated { get; private set; }

    internal bool IsCombined { get; private set; }

    /// <summary>How trimming a stream treated pending entries, or null for the default.</summary>
    internal string? Trim { get; private set; }

    /// <summary>The whole string or JSON document.</summary>
    internal byte[]? Value { get; private set; }

    internal List<(byte[] Element, byte[] Value)> Added { get; } = [];

    internal List<byte[]> Deleted { get; } = [];

    internal List<(byte[] Field, long ExpiryMs)> FieldExpiries { get; } = [];

    /// <summary>The name and arguments of a command that repeats the change, if the entry has one.</summary>
    internal List<object> Command { get; } = [];

    internal bool IsExpiry => Event is "expired" or "hexpired";

    private static long NumberOf(RespValue text) => long.Parse(text.Bytes.Span, CultureInfo.InvariantCulture);

    private void Add(string field, ReadOnlySpan<byte> element, RespValue value)
    {
        switch (field)
        {
            case "event":
                Event = value.Text;
                break;
            case "type":
                Type = value.Text;
                break;
            case "version":
                Version = value.Text;
                break;
            case "time":
                TimeMs = NumberOf(value);
                break;
            case "expires":
                ExpiryMs = NumberOf(value);
                break;
            case "reset":
                IsReset = true;
                break;
            case "truncated":
                IsTruncated = true;
                break;
            case "combined":
                IsCombined = true;
                break;
            case "trim":
                Trim = value.Text;
                break;
            case "new":
                Value = value.Bytes.ToArray();
                break;
            case "new:":
                Added.Add((element.ToArray(), value.Bytes.ToArray()));
                break;
            case "del:":
                Deleted.Add(element.ToArray());
                break;
            case "expires:":
                FieldExpiries.Add((element.ToArray(), NumberOf(value)));
                break;
            case "command" or "arg:":
                Command.Add(value.Bytes.ToArray());
                break;
        }
    }
}
