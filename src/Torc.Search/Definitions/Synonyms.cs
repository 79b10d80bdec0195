using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Search.Words;

namespace Torc.Search.Definitions;

/// <summary>
/// The immutable synonym groups of an index. A search for a term also matches the other terms of its groups. The
/// encoding is <c>u32 n | n times: blob term, blob group</c>.
/// </summary>
internal sealed class Synonyms
{
    public static readonly Synonyms None = new([]);

    private readonly (byte[] Term, byte[] Group)[] _members;
    private readonly ILookup<byte[], byte[]> _groupsOfTerm;
    private readonly ILookup<byte[], byte[]> _termsOfGroup;

    private Synonyms((byte[] Term, byte[] Group)[] members)
    {
        _members = members;
        _groupsOfTerm = members.ToLookup(member => member.Term, member => member.Group, BytesComparer.Instance);
        _termsOfGroup = members.ToLookup(member => member.Group, member => member.Term, BytesComparer.Instance);
    }

    public long Bytes => _members.Sum(member => 8L + member.Term.Length + member.Group.Length);

    /// <summary>The terms, by the name of their group.</summary>
    public ILookup<byte[], byte[]> Groups => _termsOfGroup;

    public static Synonyms Decode(ref ByteReader reader)
    {
        var members = new List<(byte[], byte[])>();
        for (uint left = reader.ReadUInt32(); left > 0 && !reader.Failed; left--)
            members.Add((Letters.Lower(reader.ReadBlob()), reader.ReadBlob().ToArray()));
        return new Synonyms([.. members]);
    }

    public void Encode(ByteWriter to)
    {
        to.WriteUInt32((uint)_members.Length);
        foreach ((byte[] term, byte[] group) in _members)
        {
            to.WriteBlob(term);
            to.WriteBlob(group);
        }
    }

    public Synonyms With(byte[] group, IEnumerable<byte[]> terms) =>
        new([.. _members, .. terms.Select(term => Letters.Lower(term)).Except(_termsOfGroup[group], BytesComparer.Instance).Select(term => (term, group))]);

    /// <summary>Returns the other terms of all groups that contain the given term.</summary>
    public byte[][] Of(byte[] term) =>
        _groupsOfTerm.Contains(term) ? [.. _groupsOfTerm[term].SelectMany(group => _termsOfGroup[group]).Except([term], BytesComparer.Instance)] : [];

    public void WriteReply(ByteWriter to, RespProtocol protocol)
    {
        to.MapHeader(_groupsOfTerm.Count, protocol);
        foreach (IGrouping<byte[], byte[]> groups in _groupsOfTerm)
        {
            to.Bulk(groups.Key);
            to.ArrayHeader(groups.Count());
            foreach (byte[] group in groups)
                to.Bulk(group);
        }
    }
}
