using System.Runtime.InteropServices;
using Torc.Search.Json;

namespace Torc.Commands.Json.Fragments;

/// <summary>Joins the fragments of a value into its compact text. It copies the leaves without parsing them.</summary>
internal sealed class FragmentText
{
    /// <summary>
    /// Fragments are rarely this many times as long as their text, so such a value is refused without reading it. That
    /// also bounds the members that are collected for sorting.
    /// </summary>
    private const int OverheadFactorMax = 2;

    /// <summary>Marks a member whose value is not a reference.</summary>
    private const int NoRank = -1;

    private readonly FragmentList _list;
    private readonly ByteWriter _to;
    private readonly int _bytesMax;

    private FragmentText(FragmentList list, ByteWriter to, int bytesMax)
    {
        _list = list;
        _to = to;
        _bytesMax = bytesMax;
    }

    private bool HasRoom => _to.Length <= _bytesMax;

    /// <summary>
    /// Appends the value that a range of fragments stores. Returns false, with only a part of the value written, if the
    /// buffer would exceed a size.
    /// </summary>
    public static bool TryWrite(FragmentList list, int rank, int fragments, ByteWriter to, int bytesMax)
    {
        long bytes = list.BytesOf(rank, fragments);
        if (bytes > (long)OverheadFactorMax * bytesMax)
            return false;
        list.CollectText(bytes);
        to.GetSpan((int)Math.Min(bytes, bytesMax));
        var writer = new FragmentText(list, to, bytesMax);
        writer.WriteValue(FragmentCodec.TypeOf(list[rank]), rank, rank + fragments);
        return writer.HasRoom;
    }

    private void WriteValue(JsonType type, int rank, int end)
    {
        if (type == JsonType.String)
            WriteString(rank, end);
        else if (type == JsonType.Array)
            WriteArray(rank, end);
        else
            WriteObject(rank, end);
    }

    private void WriteString(int rank, int end)
    {
        _to.WriteByte((byte)'"');
        while (rank < end && HasRoom)
        {
            ReadOnlySpan<byte> fragment = _list[rank++];
            if (!FragmentCodec.IsBranch(fragment))
                JsonText.Escape(fragment[1..], _to);
        }
        _to.WriteByte((byte)'"');
    }

    private void WriteArray(int rank, int end)
    {
        _to.WriteByte((byte)'[');
        while (rank < end && HasRoom)
        {
            ReadOnlySpan<byte> fragment = _list[rank++];
            if (FragmentCodec.IsBranch(fragment))
                continue;
            JsonText.WriteCommaIfNeeded(_to);
            ReadOnlySpan<byte> elements = fragment[2..^1];
            if (JsonReference.IndexIn(elements) < 0)
                _to.Write(elements);
            else
                rank = WriteWithReferences(elements.ToArray(), rank);
        }
        _to.WriteByte((byte)']');
    }

    private void WriteObject(int rank, int end)
    {
        using var text = new ByteWriter();
        List<(long Sequence, int Length)> ofLeaf = [];
        List<long> sequences = [];
        List<(int Start, int Length, int Rank)> members = [];
        while (rank < end)
        {
            ReadOnlySpan<byte> fragment = _list[rank++];
            if (FragmentCodec.IsBranch(fragment))
                continue;
            int start = text.Length + 1;
            ofLeaf.Clear();
            text.Write(FragmentCodec.ReadObjectLeaf(fragment, ofLeaf));
            bool hasReferences = JsonReference.IndexIn(text.Written[start..]) >= 0;
            foreach ((long sequence, int length) in ofLeaf)
            {
                sequences.Add(sequence);
                ReadOnlySpan<byte> member = text.Written.Slice(start, length);
                int reference = hasReferences ? JsonReference.IndexIn(member) : -1;
                members.Add((start, length, reference < 0 ? NoRank : rank));
                if (reference >= 0)
                    rank += JsonReference.Read(member[reference..], out _);
                start += length + 1;
            }
        }
        _to.WriteByte((byte)'{');
        foreach (int index in MemberOrder.Of(CollectionsMarshal.AsSpan(sequences)))
        {
            if (!HasRoom)
                return;
            JsonText.WriteCommaIfNeeded(_to);
            ReadOnlySpan<byte> member = text.Written.Slice(members[index].Start, members[index].Length);
            if (members[index].Rank == NoRank)
                _to.Write(member);
            else
                WriteWithReferences(member, members[index].Rank);
        }
        _to.WriteByte((byte)'}');
    }

    /// <summary>Writes text whose references begin at a rank, and returns the rank after them.</summary>
    private int WriteWithReferences(ReadOnlySpan<byte> text, int rank)
    {
        for (int at; (at = JsonReference.IndexIn(text)) >= 0;)
        {
            _to.Write(text[..at]);
            int end = rank + JsonReference.Read(text[at..], out int length);
            if (HasRoom)
                WriteValue(JsonText.TypeOf(text[at..]), rank, end);
            rank = end;
            text = text[(at + length)..];
        }
        _to.Write(text);
        return rank;
    }
}
