using Torc.Commands.Dumps;
using Torc.Commands.Json.Fragments;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts.Mapping;
using Torc.Search.Definitions;
using Torc.Search.Json;

namespace Torc.Commands.Json;

/// <summary>A JSON document, stored and dumped as compact text.</summary>
internal class JsonDocumentType(RowKind kind = RowKind.Json) : ModuleType(kind, "ReJSON-RL")
{
    /// <summary>The versions of RedisJSON's encoding.</summary>
    private const int Tree = 0, TextWithIndex = 2, Text = 3, Cbor = 4;

    public override DocumentKind? IndexedAs => DocumentKind.Json;

    public override MappedKind? MapReduceKind => MappedKind.Json;

    public override bool IsValid(ReadOnlyMemory<byte> value)
    {
        using var compact = new ByteWriter(value.Length);
        return value.Length <= JsonLimits.UnfragmentedBytesMax
            && TryCompact(value.Span, compact) && compact.Written.SequenceEqual(value.Span);
    }

    public override bool MayBeChunked(ReadOnlySpan<byte> value) => false;

    public override void WriteValue(ByteWriter to, scoped in RowView row, long wallMs, RespProtocol protocol) =>
        to.Bulk(row.Value);

    protected override bool KnowsVersion(int version) => version is Tree or TextWithIndex or Text or Cbor;

    protected override void DumpItems(
        ByteWriter to, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int convertedBytesMax)
    {
        WriteId(to, Text);
        to.WriteTextItem(value);
    }

    protected override bool TryLoadItems(ref DumpReader dump, ulong dumpId, ByteWriter value)
    {
        int version = VersionOf(dumpId);
        if (version is Tree or Cbor)
        {
            using var converted = new ByteWriter();
            long bytesMax = Math.Min(dump.ExpandedBytesMax, JsonLimits.TextBytesMax);
            bool isRead = version == Tree
                ? JsonTreeDump.TryRead(ref dump, converted, bytesMax)
                : JsonCbor.TryConvert(dump.ReadTextItem(), converted, bytesMax);
            if (converted.Length > bytesMax)
                dump.FailAsTooLong();
            return isRead && !dump.Failed && TryCompact(converted.Written, value);
        }
        byte[] text = dump.ReadTextItem();
        if (version == TextWithIndex && dump.ReadNumberItem() > 0)
            dump.SkipItems(2); // the names of the key and of an index, both obsolete in RedisJSON
        return TryCompact(text, value);
    }

    /// <summary>Replaces a key with a document that RESTORE has loaded, in the form that suits its size.</summary>
    internal static void Restore(ref WriteContext context, scoped ReadOnlySpan<byte> text, long expiryMs)
    {
        try
        {
            OpenDocument.WriteLimitOf(context).Check(text.Length);
            if (OpenDocument.SplitIfLong(context, text) is { } root)
                FragmentBuilder.Pack(root, context.SetValue(RowKind.JsonFragments, expiryMs));
            else
                context.SetValue(RowKind.Json, expiryMs).Write(text);
            context.Reply.Ok();
        }
        catch (JsonRefusalException refusal)
        {
            context.Reply.LimitError(refusal.Message);
        }
    }

    /// <summary>Replaces a document's text with its fragments. Returns false if they would exceed a size.</summary>
    internal static bool TryFragment(ByteWriter value, FragmentShape shape, long bytesMax)
    {
        try
        {
            Fragment root = FragmentBuilder.Split(value.Written, shape, new WriteLimit(bytesMax));
            value.Clear();
            FragmentBuilder.Pack(root, value);
            return true;
        }
        catch (JsonRefusalException)
        {
            return false;
        }
    }

    /// <summary>Converts JSON text to its compact form. Returns false if JSON.SET would refuse it.</summary>
    internal static bool TryCompact(ReadOnlySpan<byte> text, ByteWriter value)
    {
        try
        {
            JsonText.Compact(text, value);
            return true;
        }
        catch (JsonRefusalException)
        {
            return false;
        }
    }
}
