using System.Buffers.Text;
using Torc.Base;

namespace Torc.Search.Json;

/// <summary>Loads the large values of a <see cref="JsonTree"/>, whose text has only references to them.</summary>
public interface IJsonReferences
{
    /// <summary>The number of elements or members, or the bytes of a string without its quotes and escapes.</summary>
    int Count(int reference);

    /// <summary>The element or member at an index, which must be below <see cref="Count"/>.</summary>
    int Child(int reference, int index);

    /// <summary>The member of an object with this quoted name, or <see cref="JsonTree.None"/>.</summary>
    int Member(int reference, ReadOnlySpan<byte> name);

    /// <summary>
    /// The elements or members in order, except for some that have no member with this quoted name at any depth.
    /// </summary>
    IEnumerable<int> ChildrenThatMayHave(int reference, byte[] name);

    /// <summary>The entire compact text, which stays valid as long as the tree.</summary>
    ReadOnlySpan<byte> Text(int reference);

    /// <summary>Appends the entire compact text to a reply.</summary>
    void WriteText(int reference, ByteWriter to);
}

/// <summary>
/// A token that stands for a large string, array or object in compact JSON text: a mark for the type, and then the
/// number of fragments that store the value, in decimal digits. The marks are control characters, which compact text
/// has nowhere else, so references can be found without parsing.
/// </summary>
public static class JsonReference
{
    public const byte StringMark = 1, ArrayMark = 2, ObjectMark = 3;

    private const int DigitsMax = 10;

    public static byte MarkOf(JsonType type) =>
        type switch { JsonType.String => StringMark, JsonType.Array => ArrayMark, _ => ObjectMark };

    public static bool IsMark(byte first) => first is >= StringMark and <= ObjectMark;

    /// <summary>The offset of the first reference, or -1.</summary>
    public static int IndexIn(ReadOnlySpan<byte> text) => text.IndexOfAnyInRange(StringMark, ObjectMark);

    public static void Write(ByteWriter to, JsonType type, int fragments)
    {
        to.WriteByte(MarkOf(type));
        Utf8Formatter.TryFormat(fragments, to.GetSpan(DigitsMax), out int digits);
        to.Advance(digits);
    }

    /// <summary>Returns the number of fragments in the reference that the text begins with, or 0.</summary>
    public static int Read(ReadOnlySpan<byte> text, out int length)
    {
        bool isNumber = Utf8Parser.TryParse(text[1..], out int fragments, out int digits);
        length = 1 + digits;
        return isNumber ? Math.Max(fragments, 0) : 0;
    }
}
