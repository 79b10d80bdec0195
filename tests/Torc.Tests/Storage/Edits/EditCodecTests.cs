using Torc.Base;
using Torc.Storage.Edits;

namespace Torc.Tests.Storage.Edits;

/// <summary>
/// Tests the encoding of edits, the log records that store a row as a delta against its previous version.
/// </summary>
public sealed class EditCodecTests : IDisposable
{
    /// <summary>The size of an edit's header, including the length of the new row.</summary>
    private const int HeadBytes = EditCodec.HeaderBytes + 4;

    private readonly ByteWriter _edit = new(), _after = new();

    [Fact]
    public void Applying_an_edit_to_the_old_row_produces_the_new_row()
    {
        var random = new SeededRandom(20_261_220);
        int written = 0;
        for (int round = 0; round < 20_000; round++)
        {
            byte[] before = RandomBytes(random, random.Below(400)), after = Change(random, before);
            int bytesMax = HeadBytes + random.Below(after.Length + 1);
            if (!EditCodec.TryWrite(before, after, round, bytesMax, _edit))
                continue;
            written++;
            _edit.Length.ShouldBeLessThanOrEqualTo(bytesMax);
            EditCodec.BaseEnd(_edit.Written).ShouldBe(round);
            EditCodec.TryApply(before, _edit.Written, _after).ShouldBeTrue($"round {round}");
            _after.Written.SequenceEqual(after).ShouldBeTrue($"round {round}");
        }
        written.ShouldBeGreaterThan(5_000);
    }

    [Theory]
    [InlineData("an element more", 46)]
    [InlineData("another value", 45)]
    [InlineData("an element less", 52)]
    [InlineData("an element elsewhere", 70)]
    public void Changing_one_element_produces_a_small_edit(string change, int bytesMax)
    {
        List<string> elements = [.. Enumerable.Range(0, 100).Select(static number => $"element {number} has a value;")];
        byte[] before = StoreHarness.Bytes(elements.Count + ":" + string.Concat(elements));
        string moved = elements[30];
        switch (change)
        {
            case "an element more":
                elements.Insert(40, "one more;");
                break;
            case "another value":
                elements[40] = elements[40].Replace("a value", "another", StringComparison.Ordinal);
                break;
            case "an element less":
                elements.RemoveAt(40);
                break;
            default:
                elements.RemoveAt(30);
                elements.Insert(70, moved);
                break;
        }
        byte[] after = StoreHarness.Bytes(elements.Count + ":" + string.Concat(elements));
        EditCodec.TryWrite(before, after, 0, after.Length / 4, _edit).ShouldBeTrue();
        _edit.Length.ShouldBeLessThanOrEqualTo(HeadBytes + bytesMax);
    }

    [Fact]
    public void The_edit_format_is_frozen()
    {
        byte[] before = StoreHarness.Bytes("0123456789abcdefghijklmnopqrstuvwxyz"), after = StoreHarness.Bytes("0123456789abcdef+ghijklmnopqrstuvwxyz");
        EditCodec.TryWrite(before, after, 0x0102030405060708, 100, _edit).ShouldBeTrue();
        Convert.ToHexString(_edit.Written).ShouldBe("080706050403020125000000" + "0000000010000000010000002B" + "100000001400000000000000");
    }

    [Fact]
    public void A_truncated_edit_is_refused_and_a_corrupt_edit_does_not_throw()
    {
        var random = new SeededRandom(5);
        byte[] before = RandomBytes(random, 300);
        EditCodec.TryWrite(before, Change(random, before), 0, 300, _edit).ShouldBeTrue();
        byte[] edit = _edit.Written.ToArray();
        for (int length = 0; length < edit.Length; length++)
            EditCodec.TryApply(before, edit.AsSpan(0, length), _after).ShouldBeFalse($"{length} bytes of it");
        for (int round = 0; round < 20_000; round++)
        {
            byte[] wrong = [.. edit];
            wrong[HeadBytes + random.Below(wrong.Length - HeadBytes)] = (byte)random.Below(256);
            // Any result is acceptable, as long as the call returns.
            EditCodec.TryApply(before.AsSpan(0, random.Below(before.Length)), wrong, _after);
        }
    }

    public void Dispose()
    {
        _edit.Dispose();
        _after.Dispose();
    }

    /// <summary>
    /// Generates random bytes, sometimes from a two-letter alphabet so that the encoder finds many accidental matches.
    /// </summary>
    private static byte[] RandomBytes(SeededRandom random, int length)
    {
        byte[] bytes = new byte[length];
        int letters = random.Chance(0.3) ? 2 : 200;
        for (int index = 0; index < length; index++)
            bytes[index] = (byte)random.Below(letters);
        return bytes;
    }

    private static byte[] Change(SeededRandom random, byte[] before)
    {
        List<byte> after = [.. before];
        for (int change = random.Below(4); change > 0; change--)
        {
            int at = random.Below(after.Count + 1), removed = Math.Min(random.Below(40), after.Count - at);
            after.RemoveRange(at, removed);
            after.InsertRange(at, RandomBytes(random, random.Below(40)));
        }
        return [.. after];
    }
}
